#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The procedures of docs/how-to/cluster.md that change a cluster, also with a node that is powered off.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
needs_reboots

add_host() { # NAME ID NODE-LIST
	start_plain_node "$1"
	node_log_in "$1" one
	on "$1" ctl node set --cluster-id "${cluster:-aabbccccbbaa}" --node-id "$2" --nodes "$3" >/dev/null
}
set_nodes() { # NODE-LIST NODE…
	local node
	for node in "${@:2}"; do on "$node" ctl node set --nodes "$1" >/dev/null; done
}
is_healthy() { # CASE NODE…
	local node
	for node in "${@:2}"; do
		check "$1: monitor succeeds on node $node" agent "$node" monitor
		check "$1: node $node can write" writes "$node" 11
	done
}

start_array one 4 1
share 11 12

# ---- a listed node has no storage ----

add_host a 1 1=a,2=b,9=quorum
add_host b 2 1=a,2=b,9=quorum
for node in a b; do join_luns $node 11 12; done
refused "no storage: monitor names the remedy" "node 9.*pr unfence" 1 agent a monitor
check "no storage: node a is unfenced" agent a on a
equals "no storage: that reserves the LUNs" "$(nodes_on a 11), $(nodes_on a 12)" "1 2, 1 2"
is_healthy "no storage" a b
check "no storage: a fence of that node succeeds" agent a off quorum
set_nodes 1=a,2=b a b

# ---- adding a LUN while node b is off ----

end_node b KILL
check "add a LUN: node b is fenced" on a pr fence b
join_luns a 13
share 11 12 13
equals "add a LUN: the join reserves it" "$(nodes_on a 13)" 1
is_healthy "add a LUN" a
boot_node b
check "add a LUN: node b returns" reaches b unregistered 11 12
wait_until 3 has_map b 13
cannot_write "add a LUN: node b cannot write to it" b 13
exits "add a LUN: a join does not give the fenced node access" 4 on b pr join "$(map_of b 13)"
start_user b 13
refused "add a LUN: an unfence does not readmit an old user" "NBD client" 1 agent b on b
end_spawned "$spawned" KILL
check "add a LUN: node b is unfenced" agent b on b
check "add a LUN: node b writes to it" writes b 13
check "add a LUN: node b leaves the unused LUN alone" has_state b off 14
is_healthy "after the new LUN" a b

# ---- adding a node ----

add_host c 3 1=a,2=b,3=c
join_luns c 11
refused "add a node: pr verify reports a LUN that it has not joined" "node 3 has no key" 5 eval 'set_nodes 1=a,2=b,3=c a b; on a pr verify'
join_luns c 12 13
is_healthy "add a node" a b c

# ---- removing a LUN while node c is off ----

end_node c KILL
check "remove a LUN: node c is fenced" on a pr fence c
start_user a 13
refused "remove a LUN: a leave refuses a map that is in use" "NBD client" 1 on a pr leave "$(map_of a 13)"
end_spawned "$spawned"
for node in a b; do
	check "remove a LUN: node $node leaves it" on $node pr leave "$(map_of $node 13)"
done
share 11 12
check "remove a LUN: a fence succeeds" on a pr fence c
equals "remove a LUN: it has no key" "$(keys_on a 13)" none
check "remove a LUN: a host without a key writes to it" writes a 13
tgt_delete_lun 1 3
is_healthy "remove a LUN" a b
boot_node c
power_timeout=2 refused "remove a LUN: the unfence of node c names the remedy" "pr leave .* --force" 1 agent c on c
check "remove a LUN: node c leaves it" on c pr leave "$(tgt_wwid 13)" --force
check "remove a LUN: node c is unfenced" agent c on c
is_healthy "after the removed LUN" c

# ---- removing a node ----

end_node c KILL
refused "remove a node: the list cannot drop it before its fence" "pr fence 3" 1 on a ctl node set --nodes 1=a,2=b
check "remove a node: node c is fenced" on a pr fence c
check "remove a node: the other node drops it immediately" on b ctl node set --nodes 1=a,2=b
set_nodes 1=a,2=b a
equals "remove a node: its keys are gone" "$(keys_on a 11), $(keys_on a 12)" "1 2, 1 2"
is_healthy "remove a node" a b
check_json "remove a node: status has no problem with keys" 0 'all(.problems[]; .event != "foreign-key-registered")' on b ctl status

# ---- replacing a node ----

end_node b KILL
add_host spare 2 1=a,2=b
refused "replace a node: the new host cannot join before the fence" "fence that ID" 6 on spare pr join "$(tgt_wwid 11)"
exits "replace a node: the watchdog spares that host" 0 watchdog spare
check "replace a node: the old host is fenced" on a pr fence b
join_luns spare 11 12
is_healthy "replace a node" a spare

# ---- node a gets a new initiator name, and the array rejects the old one ----

end_nodes a
tgt --op unbind --mode target --tid 1 -I ALL
for name in spare renamed; do
	tgt --op bind --mode target --tid 1 --initiator-name iqn.2026-01.org.example:$name
done
sed -i 's/example:a$/example:renamed/' "$work/a/pathd.conf"
boot_node a
check "new name: node a is unfenced" agent a on a
is_healthy "new name" a
check "new name: node a can be fenced" agent spare off a
equals "new name: no key of either name remains" "$(keys_on spare 11), $(keys_on spare 12)" "2, 2"
cannot_write "new name: node a cannot write after the fence" a 12
return_node a
tgt_open 1

# ---- a new node ID ----

check "new ID: node a leaves" on a pr leave --all
check "new ID: node a changes its ID" on a ctl node set --node-id 5 --nodes 2=b,5=a
set_nodes 2=b,5=a spare
join_luns a 11 12
equals "new ID: the LUNs have only the new key" "$(keys_on a 11), $(keys_on a 12)" "2 5, 2 5"
is_healthy "new ID" a spare

# ---- retiring the cluster ----

check "retire: the holder of the reservation leaves" on spare pr leave --all
check "retire: the other node keeps its access" writes a 11
check "retire: the other node leaves" on a pr leave --all
equals "retire: no key remains" "$(keys_on a 11), $(keys_on a 12)" "none, none"
reboot_node a
check "retire: no cluster disk remains after a reboot" reaches a off 11 12
for node in a spare; do
	check "retire: node $node writes without a key" writes $node 11
done

# ---- clearing the keys of a dead cluster ----

share 11
for node in a spare; do join_luns $node 11; done
end_node a KILL
end_node spare KILL
cluster=112233445566 add_host new 1 1=new
wait_until 3 has_map new 11
map=$(map_of new 11)
cannot_write "dead cluster: its LUN stays reserved" new 11
refused "dead cluster: pr keys shows its keys" aabbccccbbaa0005 0 on new pr keys "$map"
check "dead cluster: pr clear succeeds" on new pr clear "$map" --force
equals "dead cluster: no key remains" "$(keys_on new 11)" none
check "dead cluster: the host can write" writes new 11
join_luns new 11
is_healthy "dead cluster" new
end_nodes new
