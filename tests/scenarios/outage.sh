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
path-timeout = 500
reinstate-timeout = 20000
[map]
marginal-failures = 0
CONF
check "attach" attach "${proxy_ports[@]}"
map_state_is() { [ "$(map_field "$map" state)" = "$1" ]; }
start_traffic 3000 || exit 1
proxy all down >/dev/null
check "all paths down: the map queues" wait_until 5 eval '[ "$(map_field "$map" state)" = queueing ]'
check "and is told to do so for 15 minutes" grep -Eq "map $map: .* (900|8[0-9][0-9]) s" <<<"$(ctl status)"
proxy all pass >/dev/null
check "all paths down: I/O completes afterwards" io_completes
stop_traffic "all paths down: no I/O error"
check "all paths down: they come back" wait_until 8 has_usable "$map" 4
start_traffic 3000 || exit 1
proxy all blackhole >/dev/null
check "all paths silent: the map queues" wait_until 5 map_state_is queueing
proxy all pass >/dev/null
check "all paths silent: I/O completes afterwards" io_completes
stop_traffic "all paths silent: no I/O error"

check "all paths are back" wait_until 8 has_usable "$map" 4
start_traffic 3000 || exit 1
end_spawned "$tgtd_pid" KILL
check "the target killed: the map queues" wait_until 5 map_state_is queueing
start_tgtd 4 again && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1
check "the target started again: I/O completes" io_completes
stop_traffic "the target killed and started again: no I/O error"
check "all paths are back after that" wait_until 8 has_usable "$map" 4

check "no-path: 1000 ms" ctl map set "$map" --no-path 1000
from=$(epoch_ms) # the timer starts later than this, when the last path fails
proxy all down >/dev/null
refused "I/O fails after the time" "rror" 1 timeout 60 qemu-io -f raw -c "read 0 4k" "$(uri "$map")"
at_least "and not before (ms)" $(($(epoch_ms) - from)) 990 # test-worker.c checks the exact time
check "the map says that it fails" wait_until 5 eval '[ "$(map_field "$map" state)" = failing ]'
proxy all pass >/dev/null
check "a path is back" wait_until 8 has_usable "$map" 4
check "I/O works again" qemu-io -f raw -c "read 0 4k" "$(uri "$map")"
check "no-path: an hour, which \"fail\" must not wait for" ctl map set "$map" --no-path 3600000
check "no-path: fail" ctl map set "$map" --no-path fail
proxy all down >/dev/null
wait_until 5 has_usable "$map" 0
refused "I/O fails at once" "rror" 1 timeout 60 qemu-io -f raw -c "read 0 4k" "$(uri "$map")"
proxy all pass >/dev/null
check "and works when a path is back" wait_until 8 qemu-io -f raw -c "read 0 4k" "$(uri "$map")"
