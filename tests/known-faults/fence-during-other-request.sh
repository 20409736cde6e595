#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: two of three nodes fail together, and alpha fences both concurrently. With the argument
# "status", alpha fences one node while `fence_pathd status` runs, as a monitoring script may at any
# time. The round-trip time to the array is 100 ms.
# Right result: the commands wait for each other, and both succeed.
. "$(dirname "$0")/lib/cluster.sh"
fails_today failed-commands=1

start_array one 4 1
setup start_proxy "${portal_one##*:}"
start_node a 1
start_node b 2
start_node c 3
setup node_log_in a one "127.0.0.1:${proxy_ports[0]}"
setup node_log_in b one
setup node_log_in c one
for node in a b c; do wait_states $node "joined joined joined joined"; done
setup proxy p0 delay 50
agent a "${1:-off}" gamma &
first_pid=$!
sleep 0.05
failed=0
agent a off beta || failed=$((failed + 1))
wait $first_pid || failed=$((failed + 1))
expect failed-commands $failed 0
finish
