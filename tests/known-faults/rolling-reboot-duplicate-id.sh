#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: three nodes have different IDs. alpha reboots for maintenance and is not fenced. While it is
# down, beta fences gamma; with the argument "leave", gamma unregisters instead. alpha starts again,
# and its key is still on the LUN.
# Right result: alpha can write again, at the latest after `fence_pathd on`. It is not mistaken for a
# node with a duplicate ID.
. "$(dirname "$0")/lib/cluster.sh"
fails_today state=twin rebooted-node-writes=no

start_array one 1 1
start_node b 2
start_node a 1
start_node c 3
for node in b a c; do
	setup node_log_in $node one
	wait_states $node joined
done
sleep 2 # until each node has read the keys of the other nodes
end_node a
if [ "${1:-}" = leave ]; then setup on c ctl pr leave --all; else setup agent b off gamma; fi
boot_node a
within 6 has_states a joined
agent a on alpha
expect state "$(states a)" joined
expect rebooted-node-writes "$(can_write a 11)" yes
finish
