#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Routine operation of three nodes neither blocks a fence nor locks a node out: concurrent requests, reboots,
# a node that leaves, and a new initiator name.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
needs_reboots

luns=(11 12 13 14)
start_array one ${#luns[@]} 1
start_proxy "${portal_one##*:}" || exit 1
arbiter=$(tgt_wwid 11)
start_node b 2
start_node a 1
start_node c 3
for node in b a c; do
	if [ $node = a ]; then node_log_in a one "${proxy_ports[0]}"; else node_log_in $node one; fi
	[ $node != b ] || join_luns b 12 13 14
	check "node $node joins" reaches $node joined "${luns[@]}" || exit
done
# Prints the registered nodes, once for all LUNs that agree.
registered_nodes() { # NODE
	on "$1" ctl pr status --json | jq -r '[.reservations[] | [.keys[].node] | sort | join(" ")] | unique | join(", ")'
}

# ---- concurrent requests, with a round-trip time of 100 ms ----

run_during_fence_of_b() { # ACTION: runs it for node c
	local first
	proxy p0 delay 50 >/dev/null
	agent a "$1" c >"$work/first.log" 2>&1 &
	first=$!
	agent a off b >"$work/second.log" 2>&1
	equals "$1 and off: the fence of node b succeeds" $? 0
	wait $first
	equals "$1 and off: the request for node c succeeds" $? 0
	proxy p0 delay 0 >/dev/null
}
run_during_fence_of_b status
equals "status and off: nodes a and c remain" "$(registered_nodes a)" "1 3"
check "status and off: node b is unfenced" unfence_now b
run_during_fence_of_b off
equals "off and off: only node a remains" "$(registered_nodes a)" 1
for node in b c; do
	cannot_write "off and off: node $node cannot write" $node 14
	check "off and off: node $node is unfenced" unfence_now $node
done

# ---- node c disappears while node a reboots ----

reboot_a_during() { # CASE COMMAND…
	check "$1: node a has read the keys of all nodes" wait_until 3 eval '[ "$(registered_nodes a)" = "1 2 3" ]'
	end_nodes a
	check "$1: the key of node c is removed" "${@:2}"
	boot_node a
	check "$1: node a waits, because tgt does not show who owns its key" reaches a unregistered "${luns[@]}"
	check "$1: the unfence at the start of the cluster succeeds" agent a on a
	check "$1: node a can write" writes a 12
	equals "$1: nodes a and b are registered" "$(registered_nodes a)" "1 2"
}
reboot_a_during "reboot and fence" agent b off c
check "reboot and fence: node c is unfenced" unfence_now c
reboot_a_during "reboot and leave" on c pr leave --all
check "reboot and leave: node c joins again" on c pr join --all

# ---- node a gets a new initiator name, and the array rejects the old one ----

end_nodes a
tgt --op unbind --mode target --tid 1 -I ALL
for name in b c renamed; do
	tgt --op bind --mode target --tid 1 --initiator-name iqn.2026-01.org.example:$name
done
sed -i 's/example:a$/example:renamed/' "$work/a/pathd.conf"
boot_node a
# tgt cannot report the owner of a key, so status has no command to suggest. For a target that can, see
# tests/kernel/scenarios/reservations-arbiter.sh.
check "renamed: node a joins without a command" reaches a joined "${luns[@]}"
check "renamed: node a can write" writes a 12
check "renamed: node b can fence node a" agent b off a
equals "renamed: no key of either name remains" "$(registered_nodes b)" "2 3"
cannot_write "renamed: node a cannot write after the fence" a 12
end_nodes a b c
