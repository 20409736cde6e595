#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the no-path policies of a map: fail immediately, queue for a limited time, or queue indefinitely.
set -u
build=${1:?"usage: no-path.sh BUILD"}
cd "$(dirname "$0")/../.." || exit 1
[ -x "$build/tests/engine/nbd-one" ] || { echo "skip all: no libnbd"; exit 77; }
. tests/targets/targets.sh "$build"
. tests/engine/lib.sh

one() { PATHD_NBD_SOCKET=$engine_socket timeout 90 "$build/tests/engine/nbd-one" read; }
cut() {
	proxy p0 down >/dev/null
	wait_until 3 grep -q starved "$work/engine.log"
}
targets_begin
null_portals=1 start_null --memory --size 64M || exit 1
start_proxy "${null_ports[@]}" || exit 1

start_engine --no-path-timeout fail || exit 1
cut
read -r result error ms < <(one)
check "fail: I/O fails immediately" "$result $error $ms" test "$result $error" = "errno 5" -a "${ms:-9999}" -lt 1500
proxy p0 pass >/dev/null
wait_until 3 grep -q fed "$work/engine.log"
read -r result ms < <(one)
check "fail: I/O succeeds after the path recovers" "$result" test "$result" = ok
stop_engine "fail"

start_engine --no-path-timeout 4000 || exit 1
cut
read -r result error ms < <(one)
check "timeout: I/O fails after the no-path timeout" "$result $error $ms" \
	test "$result $error" = "errno 5" -a "${ms:-0}" -ge 2000 -a "${ms:-9999}" -lt 12000
check "timeout: the main event loop is notified" "no notification" grep -q expired "$work/engine.log"
read -r result error ms < <(one)
check "timeout: later I/O fails immediately" "$result $error $ms" \
	test "$result $error" = "errno 5" -a "${ms:-9999}" -lt 1500
proxy p0 pass >/dev/null
wait_until 3 grep -q fed "$work/engine.log"
read -r result ms < <(one)
check "timeout: I/O succeeds after the path recovers" "$result" test "$result" = ok
stop_engine "timeout"

start_engine --no-path-timeout 60000 || exit 1
cut
(sleep 0.7; proxy p0 pass >/dev/null) &
read -r result ms < <(one)
check "timeout: queued I/O succeeds if the path recovers in time" "$result ${ms:-}" test "$result" = ok
stop_engine "recovery before the timeout"

start_engine --no-path-timeout queue || exit 1
cut
(sleep 2.5; proxy p0 pass >/dev/null) &
read -r result ms < <(one)
check "queue: I/O waits for the path" "$result ${ms:-}" test "$result" = ok -a "${ms:-0}" -gt 500
rm -f "$work/before"
grep -c starved "$work/engine.log" >"$work/before"
proxy p0 down >/dev/null
wait_until 3 sh -c "[ \$(grep -c starved '$work/engine.log') -gt $(cat "$work/before") ]"
PATHD_NBD_SOCKET=$engine_socket timeout 0.5 "$build/tests/engine/nbd-one" write
wait_until 3 sh -c "tail -1 '$work/engine.log' | grep -q 'clients 0'"
longest >/dev/null
check "queue: queued I/O is discarded when its client disconnects" "$(grep longest "$work/engine.log" | tail -1)" \
	grep -q "queued 0" <(grep longest "$work/engine.log" | tail -1)
stop_engine "queue"
finish
