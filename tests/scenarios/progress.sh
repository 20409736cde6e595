#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A controller responds to pings and TEST UNIT READY, but completes no reads or writes. I/O must move to the other
# path. If there is none, only the no-path policy may fail it.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs jq python3 qemu-io

scripted_portals=2 start_scripted --lun 0=unit-a,33554432 || exit 1
start_pathd - <<CONF
[daemon]
log-level = debug
[map]
policy = failover
no-path = queue
recovery-interval = 250ms
CONF
check "login creates a map" attach "${scripted_ports[0]}"
check "two paths are usable" has_usable "$map" 2
write_block() { timeout 60 qemu-io -f raw -c "write 0 4k" "$(uri "$map")"; }
write_fails() { write_block; [ $? = 1 ]; } # a write that hangs ends with 124
test_has_failed() { grep -E 'path check: READ.*: status 0x08' "$work/pathd.log"; }

busy=$(ctl path list --json | jq -r '.paths[] | select(.in_use) | .portal | split(":")[1]')
scripted portal "$busy" io_result 08 >/dev/null
check "BUSY: the write completes on the other path" write_block
check "BUSY: the transfer test fails" wait_until 10 test_has_failed
equals "BUSY: the path stays out of use" "$(usable_paths "$map")" 1
scripted portal "$busy" io_result null >/dev/null
check "BUSY: the path returns when reads work" wait_until 10 has_usable "$map" 2

# The transfer test succeeds, so the paths keep returning.
scripted fault 0 8a -1 02 2 08 00 >/dev/null
write_block >"$work/write.out" 2>&1 &
writer=$!
reports_stall() {
	json_matches 0 'any(.problems[]; .cause == "path-failed" and .io == "stalled" and (.impact | test("retry")))' ctl status
}
check "NOT READY on all paths: the stall is reported with its cause" wait_until 10 reports_stall
scripted heal 0 >/dev/null
check "NOT READY on all paths: the write completes afterwards" wait "$writer"

check "no-path-timeout is set" ctl map set "$map" --no-path 1500ms
scripted fault 0 8a -1 02 2 08 00 >/dev/null
check "paths that keep returning do not restart no-path-timeout" write_fails
