#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the loss of all paths with each no-path policy (queue, time limit, fail), and a target that is killed
# and restarted.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd fio qemu-io jq

truncate -s 128M "$work/disk.img"
start_tgtd 4 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1
start_proxy "${tgt_ports[@]}" || exit 1
start_pathd - <<CONF
[session]
path-timeout = 500ms
nop-timeout = 500ms
reinstate-timeout = 20s
[map]
marginal-failures = 0
CONF
check "login creates a map" attach "${proxy_ports[@]}"
map_state_is() { [ "$(map_field "$map" state)" = "$1" ]; }
start_traffic 3000 || exit 1
proxy all down >/dev/null
check "all paths down: the map queues" wait_until 5 eval '[ "$(map_field "$map" state)" = queueing ]'
check "all paths down: status names the command that fails the I/O" grep -q "pathctl map set $map --no-path fail" <<<"$(ctl status)"
proxy all pass >/dev/null
check "all paths down: I/O completes afterwards" io_completes
stop_traffic "all paths down: no I/O error"
check "all paths down: the paths recover" wait_until 8 has_usable "$map" 4
start_traffic 3000 || exit 1
proxy all drop >/dev/null
check "all paths unresponsive: the map queues" wait_until 5 map_state_is queueing
proxy all pass >/dev/null
check "all paths unresponsive: I/O completes afterwards" io_completes
stop_traffic "all paths unresponsive: no I/O error"

check "all paths unresponsive: the paths recover" wait_until 8 has_usable "$map" 4
start_traffic 3000 || exit 1
end_spawned "$tgtd_pid" KILL
check "target killed: the map queues" wait_until 5 map_state_is queueing
start_tgtd 4 again && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1
check "target restarted: I/O completes" io_completes
stop_traffic "target restarted: no I/O error"
check "target restarted: the paths recover" wait_until 8 has_usable "$map" 4

check "set the no-path timeout to 1000 ms" ctl map set "$map" --no-path 1s
from=$(epoch_ms) # the timer starts later than this, when the last path fails
proxy all down >/dev/null
refused "I/O fails after the no-path timeout" "rror" 1 timeout 60 qemu-io -f raw -c "read 0 4k" "$(uri "$map")"
at_least "I/O does not fail before the no-path timeout (ms)" $(($(epoch_ms) - from)) 990 # test-worker.c checks the exact time
check "the map state is failing after the no-path timeout" wait_until 5 eval '[ "$(map_field "$map" state)" = failing ]'
proxy all pass >/dev/null
check "the paths recover after the no-path timeout" wait_until 8 has_usable "$map" 4
check "I/O succeeds after the paths recover" qemu-io -f raw -c "read 0 4k" "$(uri "$map")"
check "set a no-path timeout of one hour, which \"fail\" must not wait for" ctl map set "$map" --no-path 1h
check "set no-path to fail" ctl map set "$map" --no-path fail
proxy all down >/dev/null
wait_until 5 has_usable "$map" 0
refused "no-path fail: I/O fails immediately" "rror" 1 timeout 60 qemu-io -f raw -c "read 0 4k" "$(uri "$map")"
proxy all pass >/dev/null
check "no-path fail: I/O succeeds after a path recovers" wait_until 8 qemu-io -f raw -c "read 0 4k" "$(uri "$map")"
