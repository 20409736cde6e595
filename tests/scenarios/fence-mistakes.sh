#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# After a mistake in a node list or in luns=, a fence fails, or still stops its victim. LUNs 11 to 13 and 21 are on tgt.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
needs_reboots

add_host() { # NAME ID NODE-LIST
	start_plain_node "$1"
	node_log_in "$1" one
	on "$1" ctl node set --cluster-id aabbccccbbaa --node-id "$2" --nodes "$3" >/dev/null
	reaches "$1" off 11 12 13
}
join_as() { # HOST-NAME NODE
	unshare --uts sh -c 'hostname "$0" && exec "$@"' "$1" \
		"$scenario_build/tools/pathctl" --socket "$work/$2/run/pathd.sock" pr join "$(tgt_wwid 11)"
}
unfence_all() { # CASE NODE…: as Pacemaker does when luns= changes
	local node
	for node in "${@:2}"; do check "$1: node $node is unfenced" agent "$node" on "$node"; done
}
stays_fenced() { # CASE NODE LUN: the daemon of that node must not help
	equals "$1: the LUN is reserved without node $2" "$(reread_nodes_on a "$3")" "1 3"
	cannot_write "$1: node $2 cannot write" "$2" "$3"
}

start_array one 3 1
start_array two 1 2
share 11

# ---- the IDs of two hosts are swapped ----

add_host a 1 1=a,2=b,3=c
add_host b 3 1=a,2=b,3=c
add_host c 3 1=a,2=b,3=c
for name in b B.example.org; do
	refused "swapped IDs: the host $name cannot join" "host name under the ID 2" 7 join_as $name b
done
equals "swapped IDs: it has no key" "$(keys_on a 11)" none
on b ctl node set --node-id 2 >/dev/null
check "swapped IDs: it joins with the right ID" join_as b b
unfence_all set-up a c

# ---- one command at a time ----

exec {lock}<"$work/c/run/pathd.sock.lock"
flock "$lock"
refused "lock: a leave does not overlap another command" "another join, leave or unfence" 1 on c ctl --timeout 1s pr leave --all
check "lock: a fence does not wait for it" agent c off b
exec {lock}<&-
return_node b

# ---- only a third node has joined a LUN that the victim uses ----

join_luns c 12
refused "half joined: the fence fails" "node 3 has a key.*pr join" 1 agent a off b
check "half joined: node c leaves the LUN" on c pr leave "$(tgt_wwid 12)"

# ---- a LUN is joined after a fence ----

check "joined later: node b is fenced" agent a off b
for node in a c; do join_luns $node 12; done
stays_fenced "joined later" b 12
share 11 12
return_node b

# ---- luns= omits a LUN that is in use ----

share 13
unfence_all omitted a b c
check "omitted: the other LUNs stay cluster disks" has_state a joined 11 12 13
refused "omitted: monitor names both remedies" "omits this cluster disk; add .*pr leave" 1 agent a monitor
check "omitted: the fence succeeds" agent a off b
stays_fenced omitted b 11
return_node b
check "omitted: node b has all its keys after the reboot" has_state b joined 11 12 13

for node in a b c; do end_node $node KILL; done
restart_array one 3 1
for node in a b c; do boot_node $node; done
refused "omitted: after a loss of all keys, an unfence fails" "omits this cluster disk" 1 agent a on a
cannot_write "omitted: the LUN stays protected" a 11
share 11 12 13
unfence_all "complete list" a b c

# ---- a LUN is removed while node b is off ----

end_node b KILL
check "removed: node b is fenced" agent a off b
for node in a c; do check "removed: node $node leaves the LUN" on $node pr leave "$(tgt_wwid 13)"; done
share 11 12
boot_node b
unfence_all removed b
check "removed: node b has left the LUN too" has_state b off 13
check "removed: another node still writes to it" writes a 13
check "removed: monitor succeeds" agent b monitor

# ---- a LUN on a new target is added while node a is off ----

end_nodes a
for node in b c; do node_log_in $node two; done
share 11 12 21
unfence_all added b c
check "added: monitor succeeds without node a" agent b monitor
boot_node a
for action in "on a" monitor "off b"; do
	# shellcheck disable=SC2086 # an action and its node
	power_timeout=1 refused "added: $action fails on node a" "$(tgt_wwid 21) is missing.*log in" 1 agent a $action
done
node_log_in a two
unfence_all added a
check "added: the fence succeeds" agent a off b
stays_fenced added b 21

# ---- host b is replaced under its ID, and the old host is switched on again ----

return_node b
end_node b KILL
check "old host: it is fenced" agent a off b
add_host successor 2 1=a,2=b,3=c
node_log_in successor two
check "old host: its successor is unfenced" agent successor on b
boot_node b
check "old host: it does not adopt the successor's key" reaches b unregistered 11 12 21
cannot_write "old host: it cannot write" b 11
end_nodes b

# ---- the same with an old host that was not powered off ----

reboot_node successor
check "hung host: it has the key" agent successor on b
end_node successor KILL
check "hung host: it is fenced" agent a off b
return_node b
resume_node successor
wait_until 3 has_state successor joined 11
expected_failure "tgt does not show that the entries of a reused ID are those of another host" "joined" \
	equals "hung host: it does not adopt the key" "$(on successor ctl pr status --json | jq -r '[.reservations[].state] | unique | join(" ")')" fenced
end_nodes b
check "hung host: another fence stops both hosts" agent a off b
reboot_node successor
check "hung host: it is unfenced after a reboot" agent successor on b

# ---- the successor gets a new ID, but node a keeps its old list ----

check "old list: the successor leaves" on successor pr leave --all
on successor ctl node set --node-id 4 --nodes 1=a,4=b,3=c >/dev/null
check "old list: it joins with its new ID" agent successor on b
for action in monitor "off b" "status b"; do
	# shellcheck disable=SC2086 # an action and its node
	refused "old list: $action fails" "node 4 has a key.*pr fence 4" 1 agent a $action
done
check "old list: the status reports that key" on a wait_until 3 has_problem foreign-key-registered "node 4.*pr fence"
check "old list: a fence of the unlisted ID succeeds" on a pr fence 4
stays_fenced "old list" successor 11
check "old list: monitor then succeeds" agent a monitor
end_nodes a c successor
