#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests that `pathctl map purge` leaves no row of a target that is gone.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs python3

null=iqn.2026-01.org.example:null
rows_of_targets() {
	python3 -c 'import sqlite3, sys; print(*sqlite3.connect(sys.argv[1]).iterdump(), sep="\n")' "$work/state/pathd.db" | grep -cF "$null"
}
use_volume() { # NUMBER
	ctl login "$null:$1" --no-discovery --portal "127.0.0.1:${null_ports[0]}" --portal "127.0.0.1:${null_ports[1]}" &&
		ctl lun attach "mpath$1" && ctl logout "$null:$1"
}

null_portals=2 start_null --targets 3 --distinct --size 16M --tpgt-per-portal || exit 1
start_pathd
for n in 0 1 2; do
	check "volume $n is logged in and out" use_volume $n
done
check "a map is purged" ctl map purge mpath0
check "a repeated logout still succeeds" ctl logout "$null:0"
end_pathd
check "the other targets have rows" test "$(rows_of_targets)" -gt 0
start_pathd
check "the other maps are purged after a restart" eval 'ctl map purge mpath1 && ctl map purge mpath2'
end_pathd
equals "no row is left" "$(rows_of_targets)" 0
