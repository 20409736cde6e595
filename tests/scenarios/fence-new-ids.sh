#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Fences of a node that has not joined yet, and of a node whose ID has changed.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"

printf '1 a\n2 b\n' >"$work/nodes"
start_array one 1 1
id=0
for node in a b; do
	mkdir "$work/$node"
	printf '%s\n' '[initiator]' "name = iqn.2026-01.org.example:$node" >"$work/$node/pathd.conf"
	on $node start_pathd
	printf -v "pid_$node" %s "$pathd_pid"
	node_log_in $node one
	check "node $node stores its IDs" on $node ctl node set --cluster-id aabbccccbbaa --node-id $((++id)) --nodes 1=a,2=b
	check "node $node has its map" wait_until 3 has_map $node 11 || exit
done

start_user b 11
user=$spawned
check "node a joins" on a pr join "$(tgt_wwid 11)" --arbiter
check "node a fences node b, which has not joined" agent a off b
cannot_write "node b cannot write" b 11
expected_failure "a node that was never a member cannot detect its fence" \
	check "the first join does not readmit the old user" eval '! on b pr join "$(tgt_wwid 11)" --arbiter'
end_spawned "$user" KILL

check "node a sees the key of node b" eval '[ "$(reread_nodes_on a 11)" = "1 2" ]'
check "node b changes its ID" on b ctl node set --node-id 3 --nodes 1=a,3=b
check "node b changes its key" on b pr rekey --all
refused "a fence of the old ID fails" "node 2 has no key.*node 3.*correct the node list" 1 agent a off b
refused "the monitor fails too" "correct the node list" 1 agent a monitor
refused "the status of node b is not OFF" "correct the node list" 1 agent a status b
printf '1 a\n3 b\n' >"$work/nodes"
check "the fence succeeds with the corrected list" agent a off b
cannot_write "node b cannot write with its new ID" b 11
end_nodes a b
