#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A target that responds to NOP-Out but keeps its command window closed must not block a map that has another
# path. A map without another path must resume when the window opens again.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs jq python3 qemu-io

# Path checks would also detect this, but later, and they can be disabled.
scripted_portals=2 start_scripted --lun 0=unit-a,33554432 --set window=2 || exit 1
start_pathd - <<CONF
[session]
command-timeout = 2s
[map]
policy = failover
no-path = queue
verify-interval = 0
CONF
check "login creates a map" attach "${scripted_ports[0]}"
check "two paths are usable" wait_until 5 has_usable "$map" 2
read_block() { timeout 30 qemu-io -f raw -c "read 0 4k" "$(uri "$map")"; }
in_use() { ctl path list --json | jq -r '.paths[] | select(.in_use) | .portal | split(":")[1]'; }
check "a read succeeds with the command window open" read_block

# The target does not shrink a window that it has already granted, so one or two reads still go to it.
first=$(in_use)
scripted portal "$first" window 0 >/dev/null
for read in 1 2 3 4; do
	check "read $read succeeds after the command window of one path closes" read_block
done
check "the other path is used" eval '[ "$(in_use)" != "$first" ]'
check "the session-lost event reports the closed command window" has_event session-lost "command window.* 2000 ms"

scripted set window 0 >/dev/null
read_block >"$work/read.out" 2>&1 &
reader=$!
check "both paths fail when both command windows close" wait_until 20 has_usable "$map" 0
scripted portal "$first" window 2 >/dev/null
scripted set window 2 >/dev/null
check "a queued read succeeds when the window opens" wait "$reader"
check "both paths recover" wait_until 20 has_usable "$map" 2

# ---- new I/O does not wait for the command timeout ----

printf '[session]\ncommand-timeout = 10min\n[map]\npolicy = failover\nno-path = queue\n' >"$work/pathd.conf"
check "the command timeout is raised" ctl reload
first=$(in_use)
scripted portal "$first" window 0 >/dev/null
for read in 1 2 3 4; do
	check "long timeout: read $read succeeds" read_block
done
check "long timeout: the other path is used" eval '[ "$(in_use)" != "$first" ]'
equals "long timeout: both sessions stay logged in" "$(sessions_up)" 2
