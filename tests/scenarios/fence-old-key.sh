#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Two members still use a LUN with the keys of their previous fence agent. Only node a replaces its key, so a
# fence does not stop the writes of node b.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
persist() { PATHD_SOCKET=$work/$1/run/pathd.sock "$scenario_build/tools/pathd-mpathpersist" "${@:2}" "$(map_of "$1" 12)"; } # NODE OPTION…

printf '1 a\n2 b\n' >"$work/nodes"
start_array one 2 1
arbiter=$(tgt_wwid 11)
start_node a 1
start_node b 2
for node in a b; do
	node_log_in $node one
	check "node $node joins the arbiter" reaches $node joined 11 || exit
done
check "node a registers its old key" persist a -o -G -S 14080000
check "node a reserves the LUN" persist a -o -R -T 5 -K 14080000
check "node b registers its old key" persist b -o -G -S 14080001
check "node a joins by force" on a pr join "$(map_of a 12)" --force

refused "monitor names the old key" "node 2 .*14080001" 1 agent a monitor
refused "the fence fails, and names the key and the remedy" "14080001.*pr preempt KEY MAP --force" 1 agent a off b
equals "it has removed the key from the arbiter" "$(nodes_on a 11)" 1
refused "the status of node b is not OFF" 14080001 1 agent a status b

check "node a removes the old key" on a pr preempt 14080001 "$(map_of a 12)" --force
check "monitor succeeds" agent a monitor
check "the fence succeeds" agent a off b
exits "the status of node b is OFF" 2 agent a status b
cannot_write "node b cannot write" b 12
end_nodes a b
