#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests a target that responds to pings but keeps its command window closed. Waiting commands must move to
# another path, and pathd must log in again.
. "$(dirname "$0")/../lib.sh" "$@"

network 2
start_udev
spawn scripted.log nsenter --net=/run/netns/tgt "$PATHD_SOURCE/tests/targets/scripted/scripted-target" \
	--control "$work/scripted" --port 10.0.1.2:3260 --port 10.0.2.2:3260 --name "$iqn" \
	--lun 0=unit-a,33554432 --set window=8
scripted() { "$PATHD_SOURCE/tests/targets/scripted/scripted-target" --send "$work/scripted" "$@"; }
check "the target starts" wait_until 20 test -S "$work/scripted"
start_pathd - <<CONF
[session]
command-timeout = 6s
nop-interval = 2s
[map]
policy = failover
no-path = queue
CONF
check "login succeeds" log_in 1
check "a map with two paths is created" wait_map 2 30 || exit
read_block() { timeout 100 dd if="/dev/mapper/$map" of=/dev/null bs=4k count=1 iflag=direct; }
in_use() { ctl path list --json | jq -r '.paths[] | select(.in_use) | .portal | split(":")[0]'; }
check "a read succeeds" read_block

first=$(in_use)
check "the target closes the command window of the active path" scripted portal "$first" window 0
begun=$(uptime_ms)
# The window cannot shrink, so the first reads may still use this path.
for read in 1 2 3 4 5 6 7 8 9 10; do
	check "read $read succeeds with the window closed" read_block
done
echo "# after $(($(uptime_ms) - begun)) ms"
check "the status shows the other path in use" wait_until 30 eval '[ "$(in_use)" != "$first" ]'
check "the session-lost event names the command window" wait_until 30 has_event session-lost "command window"
check "the target opens the command window" scripted portal "$first" window 8
check "both paths recover" wait_until 90 has_active "$map" 2
ctl events --past --after 0 >&2
