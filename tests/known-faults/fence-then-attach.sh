#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: two nodes share a small LUN. The data LUN is attached only on beta, which runs the service.
# beta hangs; alpha fences it and then attaches the data LUN. With the argument "left", alpha had
# unregistered from the data LUN with `pr leave`, and registers again.
# Right result: alpha does not write to a LUN on which the fenced node is still registered. It preempts
# that key first, or keeps the LUN disabled.
. "$(dirname "$0")/lib/cluster.sh"
fails_today both-nodes-write=yes

start_array one 2 1
start_node a 1
start_node b 2
for node in a b; do
	setup node_log_in $node one
	wait_states $node "joined joined"
done
data=$(map_of a 12)
if [ "${1:-}" = left ]; then
	release=(pr leave "$data") acquire=(pr join "$data")
else
	release=(lun detach "$data") acquire=(lun attach iqn.2026-01.org.example:one 2 --wait 10s)
fi
setup on a ctl "${release[@]}"
setup agent a off beta
on a ctl "${acquire[@]}"
sleep 4
[ "$(can_write a 12)" = no ] || expect both-nodes-write "$(can_write b 12)" no
finish
