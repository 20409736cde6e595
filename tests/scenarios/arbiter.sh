#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The arbiter becomes unreachable or loses its keys. That fences no node, and readmits no fenced node.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
needs_reboots
reservation=yes # a new LUN must wait for the arbiter

start_array one 2 1
start_array two 1 2
start_array three 1 3
start_proxy "${portal_one##*:}" "${portal_one##*:}" "${portal_two##*:}" "${portal_two##*:}" || exit 1
arbiter=$(tgt_wwid 11)
start_node a 1
start_node b 2
node_log_in a one "${proxy_ports[0]}"
node_log_in a two "${proxy_ports[2]}"
node_log_in a two "${proxy_ports[3]}"
node_log_in b one "${proxy_ports[1]}"
node_log_in b two
for node in a b; do
	check "node $node joins" reaches $node joined 11 12 21 || exit
done
map=$(map_of a 21)
check "node a has two paths to the data LUN" on a wait_until 3 has_registered 2

# ---- the arbiter is unreachable ----

proxy p0 down >/dev/null
check "unreachable: node a loses the arbiter" wait_until 3 has_sessions a 2
# These commands wait for a path, so they run in the background.
on a pr fence 2 --all >"$work/fence.log" 2>&1 &
fence=$!
agent a monitor >"$work/monitor.log" 2>&1 &
monitor=$!
check "unreachable: the open LUN is writable" writes a 21
proxy p2 down >/dev/null
check "unreachable: one of its paths fails" on a wait_until 3 has_registered 1
proxy p2 pass >/dev/null
check "unreachable: the path recovers and is registered" on a wait_until 3 has_registered 2
proxy p3 down >/dev/null
check "unreachable: a write succeeds on the recovered path" writes a 21
proxy p3 pass >/dev/null
node_log_in a three
check "unreachable: a new LUN waits" reaches a joining 31
check "unreachable: status reports the arbiter" on a wait_until 3 has_problem arbiter-unavailable
wait $fence
equals "unreachable: a fence fails with status 5" $? 5
wait $monitor
equals "unreachable: monitor fails" $? 1
equals "unreachable: the failed fence has removed no key" "$(reread_nodes_on a 21)" "1 2"
equals "unreachable: no key is registered on the new LUN" "$(lun_query a 31 '.keys | length')" 0
proxy p0 pass >/dev/null
check "reachable again: node a joins all LUNs" reaches a joined 11 12 21 31
equals "reachable again: the problem is cleared" "$(on a problem_count arbiter-unavailable)" 0
check "reachable again: monitor succeeds" wait_until 3 agent a monitor

# ---- the arbiter loses its keys, and the other array keeps them ----

restart_array one 2 1
for node in a b; do
	check "keys lost: node $node detects it" reaches $node lost 11 12
	check "keys lost: node $node still writes to the other array" writes $node 21
done
check "keys lost: status suggests an unfence" on a json_matches 0 \
	'any(.problems[]; .hint | contains("pathctl pr unfence --all"))' ctl status
exits "keys lost: pr join fails" 4 on a pr join --all
exits "keys lost: a node that is not a member cannot fence" 4 on a pr fence 2 --all
check "keys lost: node a is unfenced" unfence_now a
check "keys lost: status names both commands for the former member" on a has_problem former-member \
	"pr unfence --all.*pr fence 2 --all"
equals "keys lost: node a does not preempt the former member" "$(reread_nodes_on a 21)" "1 2"
check "keys lost: the former member can still write" writes b 21
proxy p2 down >/dev/null
proxy p3 down >/dev/null
wait_until 3 has_sessions a 2
proxy all pass >/dev/null
check "keys lost: node a does not reopen a LUN with the former member's key" reaches a joining 21
check "keys lost: node b is unfenced" unfence_now b
check "keys lost: node a reopens the LUN" reaches a joined 11 12 21
equals "keys lost: the former member has returned" "$(on a problem_count former-member)" 0
equals "keys lost: no node was fenced" "$(on a event_count node-fenced) $(on b event_count node-fenced)" "0 0"

# ---- the arbiter loses its keys while maps are in use ----

start_user a 21
user_a=$spawned
start_user b 12
user_b=$spawned
restart_array one 2 1
check "in use: node a detects the lost keys" reaches a lost 11 12
check "in use: status on node b names the remedy" on b wait_until 3 has_problem possibly-fenced "reboot.*pr unfence"
exits "in use: the watchdog restarts node b" 128 watchdog b
exits "in use: it also restarts node a, whose LUN has kept its key" 128 watchdog a
refused "in use: the refusal names the override" "unfence --all --without-reboot" 1 on a pr unfence --all
check "in use: node a is unfenced with the override" on a pr unfence "$(map_of a 11)" --without-reboot
check "in use: node b is unfenced with the override" on b pr unfence --all --without-reboot
exits "in use: the watchdog then spares node b" 0 watchdog b
check "in use: node a joins all LUNs" reaches a joined 11 12 21
end_spawned "$user_a" KILL

restart_array one 2 1
for node in a b; do
	check "takeover: node $node detects the lost keys" reaches $node lost 11 12
done
spawn held.log qemu-io -f raw -c "write -P 255 8k 4k" "$(on b uri "$(map_of b 12)")"
check "takeover: node b holds a write" wait_until 3 eval '[ "$(on b map_field "$(map_of b 12)" stats.queued)" -gt 0 ]'
end_spawned "$spawned" KILL
check "takeover: node a is unfenced" unfence_now a
check "takeover: node a fences node b" agent a off b
refused "takeover: the agent does not readmit the old user" "must reboot" 1 agent b on b
on b pr leave "$(map_of b 11)" --force >"$work/leave.log" 2>&1
exits "takeover: a forced leave and a join do not bypass that rule" 3 on b pr join --all
equals "takeover: only node a is registered" "$(reread_nodes_on a 12)" 1
end_spawned "$user_b" KILL
return_node b
intact check "takeover: the held write has not reached the LUN" lun_io b 12 "read -P 0 8k 4k"

# ---- the arbiter loses its keys before a fenced node has detected the fence ----

proxy p1 down >/dev/null
wait_until 3 has_sessions b 1
check "fenced: node a fences node b, which cannot reach the arbiter" agent a off b
restart_array one 2 1
check "fenced: node a detects the lost keys" reaches a lost 11 12
proxy p1 pass >/dev/null
check "fenced: node b detects the lost keys" reaches b lost 11 12
check "fenced: node a is unfenced" unfence_now a
exits "fenced: pr join fails on node b" 4 on b pr join --all
for lun in 11 12 21; do
	cannot_write "fenced: node b cannot write to LUN $lun" b $lun
	equals "fenced: only node a is registered on LUN $lun" "$(reread_nodes_on a $lun)" 1
done
equals "fenced: node b is not a former member" "$(on a problem_count former-member)" 0
end_nodes a b
