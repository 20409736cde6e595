#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests how the watchdog(8) script handles each exit status of pathctl. Usage: watchdog.sh BUILD
set -u
build=$1
source=${PATHD_SOURCE:-$(cd "$(dirname "$0")/../.." && pwd)}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
. "$source/tests/lib/checks.sh"

cat >"$work/pathctl" <<'SCRIPT'
#!/bin/sh
echo "$*" >"${0%/*}/calls"
exit "$(cat "${0%/*}/status")"
SCRIPT
chmod +x "$work/pathctl"
cp "$source/tools/cluster/watchdog/pathd_check" "$work/pathd_check"
ln -s pathd_check "$work/pathd_check_hardreset"

exits_with() { # NAME PATHCTL-STATUS WANTED SCRIPT ARGUMENT…
	local name=$1 wanted=$3 script=$4
	echo "$2" >"$work/status"
	shift 4
	PATH=$work:$PATH "$work/$script" "$@" >/dev/null
	equals "$name" $? "$wanted"
}
exits_with "a registered node passes the test" 0 0 pathd_check test
exits_with "a fenced node is restarted" 3 128 pathd_check test
exits_with "a fenced node is reset by pathd_check_hardreset" 3 254 pathd_check_hardreset test
exits_with "repair fails on a fenced node" 3 128 pathd_check repair 128
exits_with "repair succeeds on an unfenced node" 0 0 pathd_check repair 128
for status in 1 2 4 5 6 7 8 124 127; do
	exits_with "pathctl exit status $status causes no restart" $status 0 pathd_check test
done
equals "the script runs pr verify --quick --all" "$(cat "$work/calls")" "pr verify --quick --all"

# Use the real pathctl, whose exit status 3 has two meanings.
PATHD_SOCKET=$work/nobody PATH=$build/tools:$PATH "$work/pathd_check" test
equals "a stopped daemon causes no restart" $? 0
