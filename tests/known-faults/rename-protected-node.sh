#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: a cluster node gets a new initiator name. The administrator replaces the old name in the
# array's access list and in pathd.conf, and reboots the node.
# Right result: the node regains access to its LUNs, automatically or after a command that
# `pathctl status` suggests.
. "$(dirname "$0")/lib/cluster.sh"
fails_today rejoined=1

start_array one 1 1
start_node a 1
start_node b 2
for node in a b; do
	setup node_log_in $node one
	wait_states $node joined
done
end_node a
setup tgt --op unbind --mode target --tid 1 -I ALL
for name in b renamed; do
	setup tgt --op bind --mode target --tid 1 --initiator-name iqn.2026-01.org.example:$name
done
sed -i 's/example:a$/example:renamed/' "$work/a/pathd.conf"
boot_node a
if ! within 8 has_states a joined; then
	on a ctl pr leave --all
	on a ctl pr join --all --force
	node_log_in a one
	agent a on alpha
fi
expect_success rejoined within 6 has_states a joined
finish
