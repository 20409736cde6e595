#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Two nodes are clones with one initiator name, so LIO would confuse their registrations. The second cannot join.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_a
attach
start_node b 2 '[initiator]' 'name = iqn.2026-01.org.example:a'
on b attach
join_disk one a
check "node b has its map" on b wait_until 6 has_states off
refused "the join of node b names the remedy" "node 1 has this host's initiator name.*node set --name" 6 on b pr join "$(lio_wwid one)"
refused "its unfence fails" "initiator name" 1 on b agent on b
equals "only node a has a key" "$(nodes_with_keys)" 1

end_node b
start_node b 2
on b ctl logout --all --persistent >&2
on b attach
join_disk one b
check "monitor succeeds with a unique name" agent monitor
check "the fence succeeds" agent off b
cannot_write "node b cannot write" b one
check "node a can write" write_to one
end_node b

start_node c 2 '[initiator]' 'name = iqn.2026-01.org.example:a'
on c attach
check "another clone joins by force" on c wait_until 6 pr join "$(lio_wwid one)" --force
refused "monitor then fails on node a" "node 2 has this host's initiator name" 1 agent monitor
end_node c
