#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Fences that overlap with other fences, an unfence or a REGISTER of the victim, and fences that are killed.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
. "$(dirname "$0")/scripted.bash"
needs_reboots
node_list=1=a,2=b,3=c numbers=(0 1 2 3 4 5) options=() luns=()

all_keys() { for number in "${numbers[@]}"; do scripted_keys "$number"; done; }
key_lists() { all_keys | sort -u | xargs; } # prints the registrations, once for all LUNs that agree
luns_of_b() { all_keys | grep -c 2; }
start_fence() { # NODE VICTIM: sets $spawned
	spawn fence.log "$scenario_build/tools/fence_pathd" --socket="$work/$1/run/pathd.sock" --nodes="$work/$1/nodes" \
		--luns="$shared" --action=off --plug="$2"
}
all_succeed() { local pid; for pid; do wait "$pid" || { cat "$work/fence.log"; return 1; }; done; } # PID…
set_portal() { scripted portal "${scripted_ports[$1]}" "${@:2}" >/dev/null; }                        # INDEX KEY VALUE

for number in "${numbers[@]}"; do
	options+=(--lun "$number=race-$number,1048576")
	luns+=("$(scripted_lun "race-$number")")
done
scripted_portals=3 start_scripted --tag-per-portal --set reservations=standard --set note=true "${options[@]}" || exit 1
id=0
for node in a b c; do
	start_node $node $((++id))
	node_log_in $node scripted "${scripted_ports[id == 1 ? 0 : 1]}"
	join_luns $node "${luns[@]}"
done
shared=${joined_wwids[a]}

# ---- concurrent fences ----

scripted set out_ms 50 >/dev/null
fences=()
for node in a a c; do
	start_fence $node b
	fences+=("$spawned")
done
check "one victim: three concurrent fences succeed" all_succeed "${fences[@]}"
equals "one victim: the other nodes keep their keys" "$(key_lists)" 1,3
cannot_write "one victim: node b cannot write" b "${luns[0]}"
check "one victim: node b is unfenced" unfence_now b

start_fence a b
fences=("$spawned")
start_fence a c
check "two victims: both fences succeed" all_succeed "${fences[@]}" "$spawned"
equals "two victims: only node a remains" "$(key_lists)" 1
scripted set out_ms 0 >/dev/null
for node in b c; do
	cannot_write "two victims: node $node cannot write" $node "${luns[0]}"
done
end_nodes c
return_node b

# ---- the victim reboots and is unfenced during the fence ----

set_portal 0 out_ms 1000
preempts=$(grep -c '^reserve-out 5' "$work/scripted.log")
start_fence a b
fence=$spawned
wait_until 3 target_log_has $((preempts + 1)) '^reserve-out 5'
kill -STOP "$fence"
sleep 1.5 # the array finishes the outstanding preempt
set_portal 0 out_ms 0
return_node b
kill -CONT "$fence"
wait "$fence"
check "unfence: the fence fails, or node b has no key" [ $? = 1 -o "$(luns_of_b)" = 0 ]
check "unfence: a repeated fence succeeds" agent a off b
equals "unfence: it removes all keys of node b" "$(key_lists)" 1
return_node b

# ---- the array is slow, and the cluster manager kills each fence after 3 s ----

set_portal 0 out_ms 1000
left=${#luns[@]}
for attempt in "${numbers[@]}" last; do
	timeout -s KILL 3 "$scenario_build/tools/fence_pathd" --socket="$work/a/run/pathd.sock" --nodes="$work/a/nodes" \
		--luns="$shared" --action=off --plug=b >>"$work/fence.log" 2>&1
	status=$?
	[ $status != 0 ] || break
	limit=$((left > 0 ? left - 1 : 0)) left=$(luns_of_b)
	at_most "slow array: attempt $attempt advances" "$left" $limit
done
check "slow array: the first attempt was killed" [ "$attempt" != 0 ]
equals "slow array: the last attempt succeeds" "$status $(key_lists)" "0 1"
set_portal 0 out_ms 3600000
check "slow array: a repeated fence needs no PERSISTENT RESERVE OUT" agent a off b
set_portal 0 out_ms 0
return_node b

# ---- the REGISTER for a new path of the victim arrives after the fence ----

# Only one LUN remains a cluster disk, so that no other LUN shows the fence to node b.
for node in a b; do
	check "node $node leaves the other LUNs" on $node pr leave $(for lun in "${luns[@]:1}"; do map_of $node "$lun"; done)
done
lun=${luns[0]} shared=${shared%%,*}
set_portal 2 slow_opcode_action 6 # REGISTER AND IGNORE EXISTING KEY
set_portal 2 slow_opcode_ms 3000
set_portal 2 slow_opcode $((0x5f))
late_registers() { grep -cE "^reserve-out 6 0 0 aabbccccbbaa0002 through ${scripted_ports[2]}" "$work/scripted.log"; }
fence_during_register() { # CASE SIGNAL: node b gets that signal before the fence
	check "$1: node b writes zeroes before the fence" writes b "$lun" 0
	slow=$(grep -c '^slow command' "$work/scripted.log") late=$(late_registers)
	node_log_in b scripted "${scripted_ports[2]}" &
	check "$1: node b sends a REGISTER" wait_until 3 target_log_has $((slow + 1)) '^slow command' || exit
	kill "-$2" "$pid_b"
	check "$1: the fence succeeds" agent a off b
	equals "$1: the REGISTER is still outstanding" "$(late_registers)" "$late"
}
register_arrives() { [ "$(late_registers)" -gt "$late" ]; }
stays_out() { # CASE
	cannot_write "$1: node b cannot write" b "$lun"
	check "$1: node b withdraws the key" wait_until 3 eval '[ "$(scripted_keys 0)" = 1 ]'
	cannot_write "$1: node b still cannot write" b "$lun"
	intact equals "$1: no write has reached the LUN" "$(scripted byte 0 0 | cut -d' ' -f3)" 00
	on b ctl logout "$attach_target" --persistent --portal "127.0.0.1:${scripted_ports[2]}" >/dev/null
	return_node b
}

fence_during_register running CONT
cannot_write "running: node b cannot write before the REGISTER arrives" b "$lun"
check "running: the REGISTER arrives" wait_until 3 register_arrives
stays_out running

fence_during_register frozen STOP
check "frozen: the REGISTER arrives" wait_until 3 register_arrives
kill -CONT "$pid_b"
stays_out frozen

fence_during_register rebooted STOP
check "rebooted: the REGISTER arrives" wait_until 3 register_arrives
reboot_node b
wait_until 3 has_map b "$lun"
stays_out rebooted
end_nodes a b
