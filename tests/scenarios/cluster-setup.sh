#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Commands alone set up, change and dissolve a cluster. LUN 11 is the arbiter, 12 holds data, and 13 belongs to
# another cluster. pathd.conf only shortens the check interval.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
needs_reboots
rm "$work/nodes"

node_set() { on "$1" ctl node set "${@:2}"; } # NODE OPTION…
arbiter_of() { on "$1" ctl node show --json | jq -r .cluster.arbiter; }
prints() { "${@:2}" 2>&1 | tee "$work/prints.out" | grep -E -- "$1" || { cat "$work/prints.out"; false; }; } # REGEX COMMAND…
remove_key() { # NODE: runs the command that pr status suggests
	local words
	read -ra words < <(on "$1" pr status | sed -n 's/.*to remove it: pathctl //p') && on "$1" ctl "${words[@]}"
}

start_array one 4 1
first=$(tgt_wwid 11) second=$(tgt_wwid 12) third=$(tgt_wwid 13)
for node in a b c; do
	mkdir "$work/$node"
	on $node start_pathd - <<<$'[reservation]\ncheck-interval = 1s'
	printf -v "pid_$node" %s "$pathd_pid"
	node_set $node --name "iqn.2026-01.org.example:$node" >/dev/null
	node_log_in $node one
done

# ---- the first join ----

refused "a join without IDs names the command that sets them" "node set --cluster-id" 7 on c pr join "$third"
node_set c --cluster-id 112233445566 --node-id 1 >/dev/null
check "a join needs only stored IDs" on c pr join "$third"
node_set a --cluster-id aabbccccbbaa --node-id 1 >/dev/null
refused "an arbiter needs a node list" "node list" 7 on a pr join "$first" --arbiter
for list in 1=alpha,1=beta 1=alpha,2=alpha 1=alpha,beta 1=alpha,2=3 1=alpha,0=beta "1=alpha,2=be ta" 2=beta; do
	refused "the node list $list is rejected" "node list" 1 node_set a --nodes "$list"
done
check "the node list is stored" node_set a --nodes 1=alpha,2=beta
exits "another cluster's LUN is refused as the arbiter" 6 on a pr join "$third" --arbiter
equals "it is not stored" "$(arbiter_of a)" ""
check "it is no cluster disk" reaches a off 11 12 13
node_set b --cluster-id aabbccccbbaa --node-id 1 --nodes 1=alpha,2=beta >/dev/null
refused "the first join prints the command for the other nodes" "pathctl pr join $first --arbiter" 0 on a pr join "$(map_of a 11)" --arbiter
join_luns a 12
end_nodes b
boot_node b
wait_until 3 has_map b 14
check "node b, which has no key, still writes" wait_until 3 writes b 11
check "stored IDs enable nothing" reaches b off 11 12 13
refused "a name is refused if another LUN has the cluster's keys" "by its WWID" 1 on b pr join "$(map_of b 12)" --arbiter
exits "a duplicate node ID is refused" 6 on b pr join "$first" --arbiter
check "node b still writes after that" eval 'writes b 11 && writes b 12'
check "the ID is corrected" node_set b --node-id 2
check "the printed command works" on b pr join "$first" --arbiter
check "node b follows to the other cluster disk" reaches b joined 11 12
check "both LUNs are reserved" wait_until 3 eval 'has_nodes a 11 "1 2" && has_nodes a 12 "1 2"'
check "a repeated join succeeds" on a pr join "$(map_of a 11)" --arbiter
for node in a b; do
	check "monitor succeeds on node $node" agent $node monitor
	check "node $node need not reboot" on $node pr verify --quick
done
equals "the agent uses the stored node list" "$(agent a list | xargs)" "alpha, beta,"

# ---- what the commands show ----

check "pr status has a column for each node" prints '^MAP .* 1 \(alpha\) +2 \(beta\)$' on a pr status
check "pr status marks the arbiter" prints "^$(map_of a 11) \(arbiter\) +joined +yes +key +key$" on a pr status
check "pr status MAP names the node" prints 'cluster aabbccccbbaa, node 2 \(beta\)' on a pr status "$first"
check "map show names the node" prints 'cluster aabbccccbbaa, node 2 \(beta\)' on a ctl map show "$first"
check "pr keys names the node" prints ' aabbccccbbaa +2 \(beta\)' on a pr keys
check "--output has no names" prints '^aabbccccbbaa0002 +node 2$' on a pr keys --output key,used-by
on c pr join "$second" --force >/dev/null
check "a foreign key is marked" wait_until 3 prints 'foreign key 1122334455660001' on a pr status
check "the suggested command removes it" eval 'remove_key a && has_nodes a 12 "1 2"'
end_nodes c

printf '1 one\n2 two\n' >"$work/a/nodes"
on a ctl reload >/dev/null
check "a file takes precedence over the stored list" prints '1 \(one\) +2 \(two\)' on a pr status
exits "the list cannot be set then" 1 node_set a --nodes 1=x,2=y
rm "$work/a/nodes"
on a ctl reload >/dev/null

# ---- a fence ----

cannot_escape() { # WHEN
	check_json "$1: node b cannot change its node ID" 1 '.parameters.cause == "fenced"' node_set b --node-id 3
	check_json "$1: node b cannot change its cluster ID" 1 '.parameters.cause == "fenced"' node_set b --cluster-id aabbccccbb00
	check_json "$1: node b cannot change to corosync's IDs" 1 '.parameters.cause == "fenced"' node_set b --ids-from corosync
	exits "$1: node b cannot change its arbiter" 3 on b pr join "$third" --arbiter --force
	exits "$1: node b cannot retire its arbiter" 3 on b pr retire "$first" --force
	cannot_write "$1: node b cannot write" b 12
}
exits "an unknown name fences no node" 2 on a pr fence gamma --all
check "pr fence accepts a name" on a pr fence beta --all
check "node b is fenced" reaches b fenced 11 12
cannot_escape "after the fence"
end_nodes b
boot_node b
check "the settings survive a reboot" reaches b unregistered 11 12
on b pr leave --all --force >/dev/null 2>&1
cannot_escape "after a reboot and a leave"
check "the override changes the ID" node_set b --node-id 3 --nodes 1=alpha,3=beta --without-reboot
check "node b is unfenced" on b pr unfence --all
check "the key of an unlisted node is marked" wait_until 3 prints 'stale key aabbccccbbaa0003' on a pr status
check "the suggested command fences that node" eval 'remove_key a && reaches b fenced 11 12'

# ---- later changes ----

refused "a member's new arbiter needs its WWID" "by its WWID" 1 on a pr join "$(map_of a 12)" --arbiter
exits "a member cannot move to another cluster's LUN" 6 on a pr join "$third" --arbiter
check "it keeps its arbiter and its access" eval '[ "$(arbiter_of a)" = "$first" ] && writes a 12'
check "a member changes its arbiter" eval 'on a pr join "$second" --arbiter && [ "$(arbiter_of a)" = "$second" ]'
node_set a --node-id 5 --nodes 5=alpha >/dev/null
check "the suggested command replaces this node's old key" eval 'remove_key a && wait_until 3 has_nodes a 11 5'
check "node a leaves" on a pr leave --all
exits "the arbiter is not retired before the other cluster disks" 7 on a pr retire "$second"
check "both LUNs are retired" eval 'on a pr retire "$first" && on a pr retire "$second"'
equals "the arbiter is no longer stored" "$(arbiter_of a)" ""
check "node a writes without a key" writes a 12

# ---- pathd.conf takes precedence ----

set_arbiter a "$first" >/dev/null
refused "a configured arbiter cannot be replaced" "pathd.conf" 1 on a pr join "$second" --arbiter
check "it can be joined" on a pr join "$first" --arbiter
end_nodes a
echo "use = no" >>"$work/a/pathd.conf"
boot_node a
check "use = no overrides a stored join" reaches a off 11
refused "a join names that option" "use = no" 7 on a pr join "$first"
end_nodes a

# Node b is still fenced, and is now the only node.
check "the override lets a fenced node join a new arbiter" on b pr join "$(tgt_wwid 14)" --arbiter --without-reboot
equals "that arbiter is stored" "$(arbiter_of b)" "$(tgt_wwid 14)"
end_nodes b
