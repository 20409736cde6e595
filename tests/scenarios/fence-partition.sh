#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Fences while nodes cannot reach an array. Node a is next to array one, and node b is next to array two.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
needs_reboots

cut_link() { proxy "$1" down >/dev/null && wait_until 3 has_sessions "$2" 1; }      # PATH NODE
restore_link() { proxy "$1" pass >/dev/null && wait_until 3 has_sessions "$2" 2; } # PATH NODE

start_array one 1 1
start_array two 1 2
start_proxy "${portal_two##*:}" "${portal_one##*:}" || exit 1
start_node a 1 '[map]' 'no-path = queue'
start_node b 2
node_log_in a one
node_log_in a two "${proxy_ports[0]}"
node_log_in b two
node_log_in b one "${proxy_ports[1]}"
for node in a b; do join_luns $node 11 21; done

# ---- neither node reaches both arrays ----

cut_link p0 a
cut_link p1 b
power_timeout=1 exits "both cut: the fence of node a fails" 1 agent a off b
exits "both cut: the fence of node b fails with status 5" 5 on b ctl --timeout 1s pr fence a
power_timeout=1 refused "both cut: monitor names the LUN" "$(map_of a 21)" 1 agent a monitor
equals "both cut: no key is removed" "$(keys_on a 11), $(keys_on b 21)" "1 2, 1 2"
check "both cut: node a writes to its own array" writes a 11
check "both cut: node b writes to its own array" writes b 21
refused "both cut: pr status does not show the keys of its last read" "joined +unknown +unknown +unknown" 5 on a ctl pr status
exits "both cut: the watchdog spares node a" 0 watchdog a
restore_link p1 b

# ---- only node b reaches both arrays. Node a fences first, and holds a write. ----

check "one cut: node b writes the previous data" writes b 21 34
writes a 21 255 >"$work/held.log" 2>&1 &
writer=$!
check "one cut: node a holds a write" wait_until 3 has_queued a 21
power_timeout=5 agent a off b >"$work/loser.log" 2>&1 &
loser=$!
sleep 1
equals "one cut: node a removes no key" "$(keys_on a 11)" "1 2"
check "one cut: node b wins" agent b off a
wait $writer
status=$?
equals "one cut: the held write fails while there is still no path" $status 1
[ $status != 0 ] || fatal "a held write of the fenced node was acknowledged"
restore_link p0 a
wait $loser
equals "one cut: the fence of node a fails" $? 1
for lun in 11 21; do
	cannot_write "one cut: node a cannot write to LUN $lun" a $lun
	equals "one cut: only node b is registered on LUN $lun" "$(keys_on b $lun)" 2
done
check "one cut: node b can write" writes b 11
equals "one cut: node b was never fenced" "$(on b event_count node-fenced)" 0
exits "one cut: the watchdog spares node b" 0 watchdog b
exits "one cut: the watchdog restarts node a" 128 watchdog a
check "one cut: node a is unfenced" unfence_now a
intact check "one cut: the held write has not reached the LUN" lun_io a 21 "read -P 34 0 4k"

# ---- a cluster manager unfences and fences as soon as it starts, before the node has found its slow array ----

end_node a KILL
kill -STOP "$pid_b"
proxy p0 delay 100 >/dev/null
boot_node a
check "after a reboot: the unfence succeeds" agent a on a
check "after a reboot: the first fence succeeds" agent a off b
proxy p0 delay 0 >/dev/null
equals "after a reboot: it has covered the slow array" "$(keys_on a 21)" 1
kill -CONT "$pid_b"
cannot_write "after a reboot: node b cannot write" b 21
check "after a reboot: node a can write" writes a 21
end_nodes a b
