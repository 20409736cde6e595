#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A fence after node b has missed a change of the cluster disks. LUN 11 is the arbiter, 12 is retired, and 13 is added.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
needs_reboots

arbiter=$(tgt_wwid 11)
start_array one 3 1
start_node a 1
start_node b 2
for node in a b; do
	node_log_in $node one
	check "node $node is a member" reaches $node joined 11 || exit
done
join_luns a 12
check "both nodes use LUN 12" wait_until 3 has_nodes a 12 "1 2" || exit

end_nodes b
check "node a leaves LUN 12" on a pr leave "$(map_of a 12)"
refused "the key of node b prevents the retirement" "node 2 still has a key.*fence it" 1 on a pr retire "$(map_of a 12)"
check "node a fences node b" agent a off b
check "node a leaves LUN 12 again" on a pr leave "$(map_of a 12)"
check "node a retires it" on a pr retire "$(map_of a 12)"
check "node a repeats the fence" agent a off b
equals "LUN 12 stays retired" "$(lun_query a 12 .state)" off
check "a host without a key writes to it" writes a 12

join_luns a 13
check "LUN 13 is reserved" wait_until 3 has_nodes a 13 1
restart_array one 3 1
check "node a reports the loss of the keys" reaches a lost 11 13
sed -i 's/^check-interval.*/check-interval = 60s/' "$work/b/pathd.conf" # only commands read the keys
boot_node b
check "node b does not know that LUN 13 is a cluster disk" reaches b off 13
check "node b is unfenced first" agent b on b
check "node a sees the key of node b" wait_until 3 eval '[ "$(lun_query a 11 ".keys[].node")" = 2 ]'
return_node a
check "node a keeps LUN 13 closed" reaches a unregistered 13 || exit
check "node b writes to it without a key" writes b 13
start_user b 13
user=$spawned
refused "monitor fails and names both remedies" "pr join.*pr retire" 1 agent a monitor
refused "the fence fails too" "pr join.*pr retire" 1 agent a off b
equals "the fence has not revived LUN 13" "$(lun_query a 13 '.keys | length')" 0
join_luns a 13
check "the fence then succeeds" agent a off b
cannot_write "it stops the writes to LUN 13" b 13
check "node b has not noticed the new cluster disk" has_state b off 13
refused "the agent does not readmit its old user there" "must reboot" 1 agent b on b
end_spawned "$user" KILL
return_node b
check "node b joins LUN 13" reaches b joined 13

check "node b leaves LUN 13" on b pr leave "$(map_of b 13)"
check "node a leaves it afterwards" on a pr leave "$(map_of a 13)"
check "node b can retire it immediately" on b pr retire "$(map_of b 13)"
end_nodes a b
