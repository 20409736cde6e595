#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Two nodes are clones with one initiator name, and LIO confuses their registrations. A fence must not report a
# false success.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_node b 2 '[initiator]' 'name = iqn.2026-01.org.example:a'
on b attach
start_a
attach
join_disk one a b

# The daemon of node b must not react during the fence.
kill -STOP "$pid_b"
check "the fence succeeds" agent off b
equals "only node a has a key" "$(nodes_with_keys)" 1
kill -CONT "$pid_b"
cannot_write "node b cannot write" b one
exits "node b must reboot" 3 on b pr unfence
expected_failure "LIO revokes the access of all hosts with the victim's initiator name" 'Invalid exchange' \
	check "node a can write" write_to one
end_node b
