#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: two gateways export one volume with the same WWID, but each keeps its own registrations.
# Their target port groups do not distinguish them, as with two LIO hosts in the default group 0.
# Right result: the fence fails, or beta is fenced on both gateways.
. "$(dirname "$0")/lib/cluster.sh"
fails_today fenced-node-writes=yes

portals=()
for _ in 1 2; do
	setup start_null --name iqn.2026-01.org.example:volume --serial same --memory --size 16M
	portals+=("127.0.0.1:${null_ports[0]}")
done
start_node a 1
start_node b 2
setup node_log_in a volume "${portals[0]}"
wait_states a joined
node_log_in a volume "${portals[1]}"
setup node_log_in b volume "${portals[1]}"
wait_states b joined
node_log_in b volume "${portals[0]}"
sleep 3
agent a off beta
status=$?
sleep 3
expect_beta_fenced $status same-0000
finish
