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
echo "$*" >"${0%/*}/asked"
exit "$(cat "${0%/*}/status")"
SCRIPT
chmod +x "$work/pathctl"
cp "$source/tools/cluster/watchdog/pathd_check" "$work/pathd_check"
ln -s pathd_check "$work/pathd_check_hardreset"

ends() { # NAME PATHCTL-STATUS WANTED SCRIPT ARGUMENT…
	local name=$1 wanted=$3 script=$4
	echo "$2" >"$work/status"
	shift 4
	PATH=$work:$PATH "$work/$script" "$@" >/dev/null
	equals "$name" $? "$wanted"
}
ends "a registered node goes on" 0 0 pathd_check test
ends "a fenced node is restarted" 3 128 pathd_check test
ends "a fenced node is reset where that is wanted" 3 254 pathd_check_hardreset test
ends "being fenced cannot be repaired" 3 128 pathd_check repair 128
ends "a node that was let in again is repaired" 0 0 pathd_check repair 128
for status in 1 2 4 5 6 7 8 124 127; do
	ends "status $status of pathctl is no reason to restart" $status 0 pathd_check test
done
equals "it asks what the daemon knows" "$(cat "$work/asked")" "pr verify --quick --all"

# Use the real pathctl, whose exit status 3 has two meanings.
PATHD_SOCKET=$work/nobody PATH=$build/tools:$PATH "$work/pathd_check" test
equals "a daemon that does not run is no reason to restart" $? 0
