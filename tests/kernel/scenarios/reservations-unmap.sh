#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Unmaps LUN 0 from one port. LIO then responds there for an empty substitute, which lists no keys. That must
# not look like a fence. Usage: reservations-unmap.sh [ROUNDS]
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_a
attach
start_node b 2
on b attach
join_disk one a b
check "node a has both paths" wait_until 6 find_map_of one 2 || exit
settle

# The nodes are idle, because the kernel passes the substitute's DATA PROTECT to a writer.
for round in $(seq "${1:-2}"); do
	port=$((round % 2 + 1))
	lio_no_lun $port 0
	for node in a b; do
		check "round $round: monitor succeeds on node $node" at $node agent monitor
		check "round $round: node $node is still joined" at $node has_states joined || exit
		at $node ctl rescan --all >&2
		check "round $round: node $node uses one path" at $node wait_until 3 has_registered 1 || exit
		check "round $round: node $node writes" at $node wait_until 3 write_to one
	done
	lio_lun $port 0 one
	for node in a b; do
		at $node ctl rescan --all >&2
		check "round $round: node $node registers both paths" \
			at $node wait_until 3 eval 'has_registered 2 && has_registrations $node 2' || exit
	done
done

# LIO drops the registrations of that port, and the idle nodes get no conflict.
for port in 1 2; do
	lio_no_lun $port 0
	lio_lun $port 0 one
	for node in a b; do
		check "a brief unmap from port $port: node $node registers that path again" \
			at $node wait_until 3 has_registrations $node 2 || exit
	done
done
check "node a fences node b" agent off b
cannot_write "node b cannot write" b one
end_node b
