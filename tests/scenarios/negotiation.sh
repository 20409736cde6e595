#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests every negotiable data transfer mode against a target that validates each PDU: verified writes of 512
# bytes to 256 KiB, with no violation of RFC 7143. Also tests SendTargets responses that span many PDUs.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs fio jq

iqn=iqn.2026-01.org.example:null
try() { # NAME LOGIN-OPTIONS NULL-TARGET-OPTION…
	local name=$1 login=$2
	shift 2
	rm -rf "$work/state" "$work/null.log"
	null_portals=3 start_null --memory --size 64M --unit-attention "$@" || { not_ok "$name: the target starts" "$(tail -1 "$work/null.log")"; return; }
	start_pathd
	# shellcheck disable=SC2086
	check "$name: login creates a map" attach "${null_ports[0]}" $login &&
		equals "$name: three paths" "$(usable_paths "$map")" 3 &&
		check "$name: verified writes" fio --name=n --ioengine=nbd --uri="$(uri "$map")" \
			--rw=randwrite --bsrange="${smallest:-512}-256k" --size=24M --iodepth=16 --verify=crc32c \
			--do_verify=1 --verify_fatal=1 --output="$work/fio.out" --aux-path="$work"
	end_pathd
	end_spawned "$null_pid"
	if grep -q ' 0 violations' "$work/null.log"; then
		ok "$name: no RFC 7143 violation"
	else
		not_ok "$name: no RFC 7143 violation" "$(grep -m1 violation "$work/null.log")"
	fi
}
try "default parameters" ""
try "InitialR2T=Yes" "" --initial-r2t yes
try "ImmediateData=No" "" --immediate no
try "no unsolicited or immediate data" "" --immediate no --initial-r2t yes
try "smallest segments and bursts" "" --max-recv 512 --first-burst 512 --max-burst 1024
try "MaxOutstandingR2T=1" "" --max-r2t 1 --first-burst 4096 --max-burst 8192
try "command window of 1" "" --window 1
try "StatSN wraparound" "" --first-stat-sn 4294967280
try "digests" "--header-digest crc32c --data-digest crc32c" --header-digest require --data-digest require
try "digests and small segments" "--header-digest crc32c --data-digest crc32c" \
	--header-digest require --data-digest require --max-recv 512 --first-burst 1024 --max-burst 4096
smallest=4096 try "4 KiB blocks" "" --block 4096

rm -rf "$work/state"
null_portals=8 start_null --targets 500 || exit 1
start_pathd
check "discovery of 500 targets with 8 portals each" ctl portal add "127.0.0.1:${null_ports[0]}"
equals "discovery finds all 500 targets" "$(ctl target list --json | jq '.targets | length')" 500
equals "discovery finds all 4000 portals" "$(ctl target list --json | jq '[.targets[].portals | length] | add')" 4000
