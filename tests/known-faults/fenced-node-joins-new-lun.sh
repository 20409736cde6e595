#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: beta has been fenced, has detected that, and keeps running. The storage administrator
# exports another LUN to the cluster.
# Right result: a fenced node does not register on any LUN until it is unfenced.
. "$(dirname "$0")/lib/cluster.sh"
fails_today fenced-node-writes=yes

start_array one 1 1
start_node a 1
start_node b 2
for node in a b; do
	setup node_log_in $node one
	wait_states $node joined
done
setup agent a off beta
wait_states b fenced
truncate -s 1M "$work/one-2"
# The nodes must not see the LUN before its serial number is set.
kill -STOP "$pid_a" "$pid_b"
tgt_lun 1 2 "$work/one-2" 512 12
kill -CONT "$pid_a" "$pid_b"
wait_states a "joined joined"
within 15 has_states b "fenced joined"
expect_beta_fenced 0 12
finish
