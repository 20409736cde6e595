#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Two nodes are clones with one initiator name, and LIO confuses their registrations. A fence must not report a
# false success. With the argument "together", both nodes log in through the same port first.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

# A node sends its commands on its first path. If both nodes use the same portal group for that, LIO rejects the
# preempt, and the fence fails.
attach_in_order() { # PORT…
	local port
	for port; do
		check "a login through port $port succeeds" ctl login "$iqn" --no-discovery --portal "10.0.$port.2" || exit
	done
}

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_node b 2 '[initiator]' 'name = iqn.2026-01.org.example:a'
if [ "${1:-}" = together ]; then on b attach_in_order 1 2; else on b attach_in_order 2 1; fi
start_a
attach_in_order 1 2
join_disk one a b

# The daemon of node b must not react during the fence.
kill -STOP "$pid_b"
if [ "${1:-}" = together ]; then
	expected_failure "LIO rejects a preempt from a host with the holder's initiator name" 'rejected the preempt' \
		check "the fence succeeds" agent off b
	kill -CONT "$pid_b"
	check "node a keeps its key" eval '[[ $(nodes_with_keys) == 1* ]]'
	end_node b
	exit
fi
check "the fence succeeds" agent off b
equals "only node a has a key" "$(nodes_with_keys)" 1
kill -CONT "$pid_b"
cannot_write "node b cannot write" b one
exits "node b must reboot" 3 on b pr unfence
expected_failure "LIO revokes the access of all hosts with the victim's initiator name" 'Invalid exchange' \
	check "node a can write" write_to one
end_node b
