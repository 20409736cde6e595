#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests cluster nodes, each in a separate guest, on three LIO LUNs: joining, alternating writes, fencing
# under load, crashes, and a node of another cluster.
. "$(dirname "$0")/lib.sh" "$@"
# shellcheck source=tests/lib/stamps.sh
. "$cluster_lib/../lib/stamps.sh"

start_cluster

# ---- alternating writes ----

for turn in "a 1 b" "b 2 a"; do
	read -r writer area reader <<<"$turn"
	written=$(on "$writer" stamps write one "$area" 40)
	same_stamps "node $reader reads the data that node $writer wrote" "$(on "$reader" stamps read one "$area")" "$written"
done

# ---- a fence under load ----

guest_send a stamps write one 1 1000000
check "node a is writing" on b advances one 1
exits "node b fences node a" 0 b pr fence a
began=$SECONDS
medium=$(on b stamps read one 1)
written=$(guest_reply a)
equals "all writers on the fenced node fail" $? 1
at_most "the writes fail without waiting for a timeout (s)" $((SECONDS - began)) 25
written=${written##*$'\n'} # skip the error messages of the writers
check "the medium has all acknowledged writes, and at most one more per writer" \
	are_next "$written" "$medium" || report_wrong_stamps "$written" "$medium"
sleep 2
same_stamps "no write reaches the medium after the fence" "$(on b stamps read one 1)" "$medium"
held_by "the fenced node has no registration" b:2 c:2
check "node a reports that it is fenced" all_are a fenced 0
exits "pr join fails on the fenced node" 3 a pr join --all
exits "pr unfence succeeds on the fenced node" 0 a pr unfence --without-reboot
check "node a is joined again after pr unfence" all_are a joined 2
check "node a can write after pr unfence" on a stamps write one 1 40

# ---- a node of another cluster ----

become_new_host() { # ID [CLUSTER]: node c loses its state
	on c ctl logout --all && on c end_pathd && on c eval 'rm -rf "$pathd_state" "$pathd_run/run-state"' &&
		on c start_node c "$@" && all_are c unregistered 0
}
exits "node b fences node c" 0 b pr fence c
check "a new host logs in with another cluster ID" become_new_host 3 112233445566
exits "its join is refused because of the foreign keys" 6 c pr join --all
exits "its unfence is refused too" 6 c pr unfence
fatal_on_success exits "writes from the other cluster's node fail" 1 c stamps write one 3 40
check "a new host logs in with the node ID of node a" become_new_host 1
exits "its join is refused because its host name has another ID" 7 c pr join --all
on c hostname a
exits "under the name of node a, it is refused because of the duplicate ID" 6 c pr join --all
on c hostname c
check "it enables no path" all_are c unregistered 0
held_by "neither host leaves a registration" a:2 b:2
check "a new host logs in with node ID 3" become_new_host 3
exits "it joins the reserved LUNs" 0 c pr join --all
check "node c joins on all paths" all_are c joined 2
held_by "all three nodes are registered" a:2 b:2 c:2

# ---- a node that crashes ----

guest_send a stamps write one 1 1000000
check "node a is writing" on b advances one 1
kill_guest a
held_by "node a stays registered after it crashes" a:2 b:2 c:2
exits "node b fences the crashed node" 0 b pr fence a
held_by "the fence removes the registrations of the crashed node" b:2 c:2
start_guest a 11 node
check "node a boots again" guest_reply a
check "node a logs in after the reboot" on a start_node a 1
check "node a does not join automatically after the reboot" all_are a unregistered 0
fatal_on_success exits "writes from the unregistered node fail" 1 a stamps write one 1 40
held_by "nodes b and c stay registered" b:2 c:2
exits "pr join fails on the rebooted node" 4 a pr join --all
held_by "pr join registers no key" b:2 c:2
exits "pr unfence succeeds on the rebooted node" 0 a pr unfence
check "the rebooted node is joined on all paths" all_are a joined 2
held_by "all three nodes are registered again" a:2 b:2 c:2
check "the rebooted node can write" on a stamps write one 1 40
end_guests
