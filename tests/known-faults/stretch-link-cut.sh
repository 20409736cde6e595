#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: each of two sites has a node and an array. As pathd-cluster(7) recommends, the second array
# is optional for fencing. The link between the sites fails, each node fences the other, and alpha wins
# because it can reach the first array. Then the link recovers. With the argument "arbiter", the LUN
# of the first array is also configured as the arbiter.
# Right result: the winner is not fenced on any LUN, so its watchdog does not reset it. The loser cannot
# write to any LUN.
. "$(dirname "$0")/lib/cluster.sh"
fails_today winner-states=fenced,joined winner-watchdog=128 loser-writes=yes

start_array one 1 1
start_array two 1 2
setup start_proxy "${portal_two##*:}" "${portal_one##*:}"
start_node a 1 "optional-for-fencing = iqn.2026-01.org.example:two"
start_node b 2 "optional-for-fencing = iqn.2026-01.org.example:two"
setup node_log_in a one
setup node_log_in a two "127.0.0.1:${proxy_ports[0]}"
setup node_log_in b two
setup node_log_in b one "127.0.0.1:${proxy_ports[1]}"
wait_states a "joined joined"
wait_states b "joined joined"
if [ "${1:-}" = arbiter ]; then
	wwid=$(on a map_field "$(map_of a 11)" identity)
	for node in a b; do
		echo "arbiter = $wwid" >>"$work/$node/pathd.conf"
		setup on $node ctl reload
	done
fi

setup proxy all down
sleep 3
agent b off alpha &
loser_pid=$!
expect_success winner-fence agent a off beta
wait $loser_pid
expect loser-fence $? 1

setup proxy all pass
for node in a b; do setup on $node wait_until 4 eval '[ "$(sessions_up)" = 2 ]'; done
sleep 8
expect winner-states "$(states a)" "joined joined"
PATHD_SOCKET=$work/a/run/pathd.sock expect_success winner-watchdog sh "$PATHD_SOURCE/tools/cluster/watchdog/pathd_check"
expect loser-writes "$(can_write b 21)" no
finish
