#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Each of two sites has a node and an array, and the second array is optional for fencing. The link between
# the sites fails, and each node fences the other. The node that can reach the arbiter wins.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"

watchdog() { # NODE
	PATH=$scenario_build/tools:$PATH PATHD_SOCKET=$work/$1/run/pathd.sock \
		sh "$(dirname "$0")/../../tools/cluster/watchdog/pathd_check"
}

start_array one 1 1
start_array two 1 2
start_proxy "${portal_two##*:}" "${portal_one##*:}" || exit 1
start_node a 1 "optional-for-fencing = iqn.2026-01.org.example:two"
start_node b 2 "optional-for-fencing = iqn.2026-01.org.example:two"
node_log_in a one
node_log_in a two "${proxy_ports[0]}"
node_log_in b two
node_log_in b one "${proxy_ports[1]}"
join_luns a 11 21
for node in a b; do
	check "node $node joins" reaches $node joined 11 21 || exit
done

# ---- without an arbiter ----

line="pr join $(tgt_wwid 11) --arbiter"
for node in a b; do
	check_json "no arbiter: pr fence --all on node $node prints the command to run" 7 \
		".parameters | .cause == \"arbiter-required\" and (.reason | contains(\"$line\"))" on $node pr fence 3 --all
done
refused "no arbiter: the agent does not fence" "$line" 1 agent b off a
refused "no arbiter: monitor fails" "$line" 1 agent a monitor
equals "no arbiter: no key is removed" "$(reread_nodes_on a 11), $(reread_nodes_on a 21)" "1 2, 1 2"
for node in a b; do
	check "node $node reloads its configuration with an arbiter" set_arbiter $node "$(tgt_wwid 11)"
	check "node $node can still write" writes $node 21
	check "monitor succeeds on node $node" agent $node monitor
done

# ---- the link fails ----

proxy all down >/dev/null
for node in a b; do
	check "node $node loses the remote array" wait_until 3 has_sessions $node 1
done
agent b off a >"$work/loser.log" 2>&1 &
loser=$!
check "the node with the arbiter wins" agent a off b
check "the winner reports that it skipped the optional array" on a has_event missing-lun-skipped
wait $loser
equals "the fence of the other node fails" $? 1
equals "the loser has removed no key from its own array" "$(reread_nodes_on b 21)" "1 2"

# ---- the link recovers ----

proxy p0 pass >/dev/null
check "the winner writes to the remote array" writes a 21
equals "the winner has removed the loser's key first" "$(nodes_on a 21)" 1
on b ctl map set "$(map_of b 21)" --no-path 2s >/dev/null # it queues I/O while it cannot reach the arbiter
cannot_write "the loser cannot write to its own array" b 21
proxy p1 pass >/dev/null
check "the loser is fenced on both LUNs" reaches b fenced 11 21
cannot_write "the loser cannot write to the arbiter" b 11
check "the winner is joined on both LUNs" has_state a joined 11 21
equals "the winner was never fenced" "$(on a event_count node-fenced)" 0
exits "the watchdog does not reset the winner" 0 watchdog a
exits "the watchdog resets the loser" 128 watchdog b
end_nodes a b
