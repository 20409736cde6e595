#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: alpha and beta are registered on one LUN of each of two arrays. alpha reboots, and the
# second array responds slowly. alpha fences beta immediately and retries until that succeeds, as a
# cluster manager does at start-up.
# Right result: the fence succeeds only if beta cannot write to either LUN. alpha's state database
# records that alpha is registered on both.
. "$(dirname "$0")/lib/cluster.sh"
fails_today fenced-node-writes=yes

start_array one 1 1
start_array two 1 2
setup start_proxy "${portal_two##*:}"
start_node a 1
start_node b 2
setup node_log_in a one
setup node_log_in a two "127.0.0.1:${proxy_ports[0]}"
setup node_log_in b one
setup node_log_in b two
wait_states a "joined joined"
wait_states b "joined joined"
end_node a KILL
setup proxy p0 delay 150
boot_node a
within 20 agent a off beta
status=$?
setup proxy p0 delay 0
wait_states a "joined joined"
sleep 3
expect_beta_fenced $status 21
finish
