#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests cluster nodes, each in a separate guest, on three LIO LUNs: joining, alternating writes, fencing
# under load and concurrently, crashes, and a node of another cluster.
. "$(dirname "$0")/lib.sh" "$@"
# shellcheck source=tests/lib/stamps.sh
. "$cluster_lib/../lib/stamps.sh"

start_cluster

# ---- alternating writes ----

for turn in "a 1 b" "b 2 a"; do
	read -r writer area reader <<<"$turn"
	written=$(on "$writer" stamps write one "$area" 40)
	same_stamps "$reader finds what $writer wrote" "$(on "$reader" stamps read one "$area")" "$written"
done

# ---- a fence under load ----

ask a stamps write one 1 1000000
check "a writes" on b advances one 1
exits "b fences a" 0 b pr fence 1 --all
began=$SECONDS
medium=$(on b stamps read one 1)
written=$(hear a)
equals "all writes of a fail" $? 1
at_most "at once, not when they time out (s)" $((SECONDS - began)) 25
written=${written##*$'\n'} # skip the error messages of the writers
check "what was acknowledged is there, and at most one more of each writer" \
	are_next "$written" "$medium" || report_wrong_stamps "$written" "$medium"
sleep 2
same_stamps "none lands after the fence" "$(on b stamps read one 1)" "$medium"
held_by "a has no key" b:2
check "a knows" all_are a fenced 0
exits "a cannot join" 3 a pr join --all
exits "unfenced, it can" 0 a pr unfence --all
check "a is in again" all_are a joined 2
check "and writes" on a stamps write one 1 40

# ---- a node of another cluster ----

start_guest c 13 node
check "c boots" hear c
check "c, of another cluster, logs in" on c start_node c 3 112233445566
check "it is refused" all_are c foreign 0
exits "pr status says so" 6 c pr status
fatal_on_success exits "it cannot write" 1 c stamps write one 3 40
on c end_pathd
check "c, with the node id of a, logs in" on c start_node c 1
check "it is refused, too" all_are c twin 0
held_by "neither left a key" a:2 b:2
on c end_pathd
check "c, as the third node, logs in" on c start_node c 3
check "it joins" all_are c joined 2
held_by "three nodes" a:2 b:2 c:2

# ---- a node that crashes ----

ask a stamps write one 1 1000000
check "a writes" on b advances one 1
kill_guest a
held_by "a crashes: its keys stay" a:2 b:2 c:2
exits "b fences it" 0 b pr fence 1 --all
held_by "a crashed: its keys are gone" b:2 c:2
start_guest a 11 node
check "a boots again" hear a
check "it logs in" on a start_node a 1
check "it does not join by itself" all_are a left 0
fatal_on_success exits "nor does it write" 1 a stamps write one 1 40
held_by "the others have their keys" b:2 c:2
exits "pr join brings it back" 0 a pr join --all
check "on all paths" all_are a joined 2
held_by "it has its keys again" a:2 b:2 c:2
check "it writes" on a stamps write one 1 40
end_guests
