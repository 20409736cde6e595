#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A node that has lost a key during this boot stays out until it reboots, and the watchdog script fails in exactly that
# state. LUNs 11 and 21 are cluster disks on two arrays, and 12 stays a plain LUN.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
needs_reboots
node_list=1=a,2=b,3=c

must_reboot() { # CASE NODE
	for lun in 11 21; do
		cannot_write "$1: node $2 cannot write to LUN $lun" "$2" $lun
	done
	refused "$1: the agent refuses to unfence node $2" "must reboot" 1 agent "$2" on "$2"
	exits "$1: --force does not override that" 3 on "$2" pr unfence --force
	exits "$1: the watchdog restarts node $2" 128 watchdog "$2"
}
returns() { # CASE NODE
	reboot_node "$2"
	check "$1: node $2 waits for an unfence after its reboot" reaches "$2" unregistered "${3:-11}"
	exits "$1: the watchdog spares node $2" 0 watchdog "$2"
	check "$1: node $2 is unfenced" agent "$2" on "$2" || exit
	check "$1: node $2 writes to both LUNs" eval "writes $2 11 && writes $2 21"
}

start_array one 2 1
start_array two 1 2
id=0
for node in a b c; do
	start_node $node $((++id))
	node_log_in $node one
	node_log_in $node two
	check "node $node has its maps" reaches $node off 11 12 21 || exit
done
join_luns a 11 21
share 11 21

# ---- the nodes are fenced before their first join ----

start_user b 12
start_user b 21
user=$spawned
check "first join: node a fences node b" agent a off b
cannot_write "first join: node b cannot write" b 21
refused "first join: it does not readmit the old user" "may have been fenced.*NBD client" 1 on b pr join "$(map_of b 11)" "$(map_of b 21)"
refused "first join: nor does an unfence" "may have been fenced.*NBD client" 1 agent b on b
cannot_write "first join: node b still cannot write" b 21
exits "first join: the watchdog spares node b" 0 watchdog b
end_spawned "$user" KILL
check "first join: node b is unfenced when that user has stopped" agent b on b
check "first join: node b can write" writes b 21
start_user c 21
check "first join: an administrator can override the refusal" on c pr join "$(map_of c 11)" "$(map_of c 21)" --without-reboot
check "first join: node c can write" writes c 21
check "a leave with --force accepts a map that is in use" on c pr leave --all --force
cannot_write "node c cannot write after that" c 21
refused "a join does not readmit its old user" "NBD client" 1 on c pr join "$(map_of c 21)"
end_node c KILL

# ---- node b is fenced with a user ----

check "unfencing a member succeeds" agent b on b
start_user b 11
user=$spawned
check "in use: node a fences node b" agent a off b
must_reboot "in use" b
check "in use: an event reports the fence" on b has_event node-fenced
check "in use: node b still writes to a plain LUN" writes b 12
end_spawned "$user" KILL
end_node b KILL
start_node b 2
check "restarted daemon: node b is still fenced" reaches b fenced 11 21
must_reboot "restarted daemon" b

# ---- node b is fenced while its daemon is stopped ----

check "the override unfences node b" unfence_now b
exits "the watchdog then spares it" 0 watchdog b
end_nodes b
check "stopped daemon: node a fences node b" agent a off b
start_node b 2
check "stopped daemon: node b detects the fence" reaches b fenced 11 21
must_reboot "stopped daemon" b
returns "stopped daemon" b

# ---- one array loses its keys ----

restart_array two 1 2
for node in a b; do
	check "keys lost: the idle node $node detects it" reaches $node fenced 11 21
	must_reboot "keys lost" $node
done
exits "keys lost: a node without its keys cannot fence" 3 on a pr fence b
for node in a b; do returns "keys lost" $node 21; done
for node in a b; do
	check "keys lost: monitor succeeds on node $node" agent $node monitor
	exits "keys lost: one reboot of node $node is enough" 0 watchdog $node
done

# ---- both arrays lose their keys before the fenced node has detected the fence ----

kill -STOP "$pid_b"
check "unnoticed: node a fences node b" agent a off b
restart_array one 2 1
restart_array two 1 2
kill -CONT "$pid_b"
check "unnoticed: node b detects the loss" reaches b fenced 11 21
must_reboot unnoticed b
reboot_node b
check "unnoticed: node b waits for an unfence" reaches b unregistered 11 21
cannot_write "unnoticed: node b does not write to a LUN without a reservation" b 11
exits "unnoticed: a join does not readmit it" 4 on b pr join --all
end_node b KILL
returns unnoticed a
check "unnoticed: node a can fence the dead node" agent a off b
equals "unnoticed: both LUNs are reserved for node a" "$(nodes_on a 11), $(nodes_on a 21)" "1, 1"
end_nodes a
