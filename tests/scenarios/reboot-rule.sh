#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A node that may have been fenced during this boot stays out until it reboots, and the watchdog script
# fails in exactly those states. LUN 11 is the arbiter; 21 and 22 are plain LUNs of a second array at first.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
needs_reboots

must_reboot() { # CASE NODE REASON
	refused "$1: the agent refuses to unfence node $2" "must reboot.*$3" 1 agent "$2" on "$2"
	exits "$1: the watchdog restarts node $2" 128 watchdog "$2"
	check "$1: status names the remedy" on "$2" json_matches 0 'any(.problems[]; .hint | test("reboot.*pr unfence"))' ctl status
}
returns() { # CASE NODE
	return_node "$2"
	exits "$1: the watchdog then spares it" 0 watchdog "$2"
}
arbiter=$(tgt_wwid 11)
start_array one 1 1
start_array two 2 2
start_node a 1
start_node b 2
for node in a b; do
	node_log_in $node one
	node_log_in $node two
	check "node $node is a member" reaches $node joined 11 || exit
done
check "unfencing a member succeeds" agent b on b

check "left: node b leaves" on b pr leave --all
exits "left: the watchdog spares it" 0 watchdog b
check "left: it joins again" on b pr join --all
start_user b 11
user=$spawned
check "forced leave: node b leaves in spite of a user" on b pr leave --all --force
end_spawned "$user" KILL
end_node b KILL
start_node b 2
must_reboot "forced leave" b "in use"
exits "forced leave: a join fails too" 3 on b pr join --all
returns "forced leave" b

check "unnoticed disk: node b has the plain LUN" reaches b off 21
kill -STOP "$pid_b"
join_luns a 21
check "unnoticed disk: node a fences node b" agent a off b
kill -STOP "$pid_two"
kill -CONT "$pid_b"
must_reboot "unnoticed disk" b fenced
kill -CONT "$pid_two"
refused "unnoticed disk: --force does not override a fence" "must reboot" 1 \
	on b pr unfence --all --force
check "unnoticed disk: node b notices the new cluster disk" reaches b fenced 11 21

reboot_node b
check "earlier boot: node b waits for an unfence" reaches b unregistered 11 21
exits "earlier boot: the watchdog spares it" 0 watchdog b
check "added disk: node b writes to a plain LUN" wait_until 3 writes b 22
kill -STOP "$pid_two"
refused "added disk: an unreadable plain LUN prevents the unfence" "may have become a cluster disk" 5 on b pr unfence --all
exits "added disk: that needs no reboot" 0 watchdog b
kill -CONT "$pid_two"
join_luns a 22
must_reboot "added disk" b "became a cluster disk"
returns "added disk" b

restart_array one 1 1
for node in a b; do
	check "keys lost: the idle node $node detects it" reaches $node lost 11
	must_reboot "keys lost" $node "lost its key"
done
reboot_node a
agent a on a >"$work/unfence.log" 2>&1 & # it waits for node b, which still has keys on the second array
unfence=$!
returns "keys lost" b
wait $unfence
equals "keys lost: node a is unfenced after a reboot" $? 0
end_node a KILL
check "keys lost: node b can then fence node a" agent b off a
check "keys lost: and take over" writes b 11

boot_node a
check "replaced: node a returns" agent a on a
end_nodes a
start_node c 1
node_log_in c one
check "replaced: a new host with its ID stays out" reaches c duplicate-id 11
exits "replaced: the watchdog spares that host" 0 watchdog c
check "replaced: node b fences the ID" agent b off a
check "replaced: the new host is unfenced" agent c on a
check "replaced: it can write" writes c 11
end_nodes b c
