#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: the list of nodes gives beta the ID 2, but beta registers as node 4, because of a typing
# error or an outdated list.
# Right result: the fence does not report success while beta can write. The LUN has a key of this
# cluster that is not in the list, and never had a key of node 2.
. "$(dirname "$0")/lib/cluster.sh"
fails_today fenced-node-writes=yes

printf '1 alpha\n2 beta\n' >"$work/nodes"
start_array one 1 1
start_node a 1
start_node b 4
for node in a b; do
	setup node_log_in $node one
	wait_states $node joined
done
sleep 2 # until alpha has read beta's key
agent a off beta
expect_beta_fenced $? 11
finish
