#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Fences of a node that has not joined yet, and of a node whose ID has changed.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"

printf '1 a\n2 b\n' >"$work/nodes"
start_array one 3 1
id=0
for node in a b c; do
	mkdir "$work/$node"
	printf '%s\n' '[initiator]' "name = iqn.2026-01.org.example:$node" >"$work/$node/pathd.conf"
	on $node start_pathd
	printf -v "pid_$node" %s "$pathd_pid"
	node_log_in $node one
	check "node $node stores its IDs" on $node ctl node set --cluster-id aabbccccbbaa --node-id $((++id)) --nodes 1=a,2=b,3=c
	check "node $node has its map" wait_until 3 has_map $node 13 || exit
done

start_user b 13 # this LUN stays private
start_user b 12
user=$spawned
check "node a joins" on a pr join "$(tgt_wwid 11)" --arbiter
join_luns a 12
check "node a fences node b, which has not joined" agent a off b
check "node a logs the first reservation" grep -q 'joined: .*the LUN is reserved' "$work/a/pathd.log"
cannot_write "node b cannot write" b 12
refused "the first join does not readmit the old user" "may have been fenced.*$(map_of b 12) is in use" 1 \
	on b pr join "$(tgt_wwid 11)" --arbiter
check "that LUN is blocked" has_state b blocked 12
cannot_write "node b still cannot write" b 12
check "the status names the user" eval 'on b ctl status | grep "$(map_of b 12) is in use"'
check "the watchdog does not reboot node b" watchdog b
end_spawned "$user" KILL
check "node b joins the LUN when its user has stopped" wait_until 10 has_state b joined 12
check "node b can write again" writes b 12

start_user c 12
check "an administrator can override the refusal" on c pr join "$(tgt_wwid 11)" --arbiter --without-reboot
check "node c can write to the other cluster disk immediately" writes c 12
check "node c leaves" on c pr leave --all --force

check "node a sees the key of node b" eval '[ "$(reread_nodes_on a 11)" = "1 2" ]'
check "node b changes its ID" on b ctl node set --node-id 4 --nodes 1=a,4=b
check "node b changes its key" on b pr rekey --all
refused "a fence of the old ID fails" "node 2 has no key.*node 4.*correct the node list" 1 agent a off b
refused "the monitor fails too" "correct the node list" 1 agent a monitor
check "the status reports the unlisted node" on a has_problem foreign-key-registered "node 4"
refused "the status of node b is not OFF" "correct the node list" 1 agent a status b
equals "the matrix does not show node b as fenced" "$(lun_query a 11 '.fenced_nodes | length')" 0
printf '1 a\n4 b\n' >"$work/nodes"
check "the fence succeeds with the corrected list" agent a off b
cannot_write "node b cannot write with its new ID" b 11
end_nodes a b c
