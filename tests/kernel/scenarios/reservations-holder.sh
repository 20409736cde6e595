#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests reserving and releasing a LIO LUN, also while the holder's path is down, and changing a node's key.
# Checks with the same number belong to one test case.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

traffic_iops=20
network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_a
attach
join_disk one
check "a map with two paths is created" wait_map 2 60 || exit
start_node b 2
on b attach
check "both nodes are registered" wait_until 60 has_keys aabbccccbbaa0001 aabbccccbbaa0002
exits "node b releases the reservation, and no longer maintains it" 0 on b pr release --force "$map"
check "node a restores it" wait_until 30 eval '[ "$(pr_field type)" != none ]'

# ---- all registrants hold the reservation ----

exits "pr reserve succeeds if the reservation already exists" 0 pr reserve "$map"
exits "releasing an all-registrants reservation needs --force" 1 pr release "$map"
fault refuse on 1
check "one path fails" wait_until 30 has_active "$map" 1
exits "pr release --force succeeds on the remaining path" 0 pr release --force "$map"
equals "no reservation is left" "$(pr_field type)" none
check "the registrations remain" has_keys aabbccccbbaa0001 aabbccccbbaa0002
check "the other node stays joined" on b wait_until 30 is_state joined
fault refuse off 1
check "both paths are active again" wait_until 60 has_active "$map" 2

# ---- a single holder ----

exits "node a takes a registrants-only reservation" 0 pr reserve --type write-exclusive-registrants "$map"
exits "pr reserve of the same type succeeds on the other node" 0 on b pr reserve --type write-exclusive-registrants "$map"
check "pr reserve names node 1 as the holder" grep -q 'node 1' "$work/exits.out"
exits "pr reserve of another type reports a conflict" 8 on b pr reserve --type exclusive-access-registrants "$map"
exits "pr release fails on a node that is not the holder" 8 on b pr release "$map"
equals "node a still holds the reservation" "$(pr_field holder)" aabbccccbbaa0001
holder=$(sed -n 's/.*Portal Group Tag: \([0-9]*\).*/\1/p' "$lio/core/fileio_0/one/pr/res_pr_holder_tg_port")
check "background I/O starts" start_traffic 600
fault refuse on "$holder"
check "the holder's path fails" wait_until 30 has_active "$map" 1
exits "pr release succeeds without the holder's path" 0 pr release "$map"
check "the other node, which requested the reservation, becomes the holder" wait_until 30 eval \
	'[ "$(pr_field holder)" = aabbccccbbaa0002 ]'
check "I/O completes without the holder's path" io_completes
fault refuse off "$holder"
check "both paths are registered" wait_until 60 has_registered 2

# ---- key change ----

set_id() { # N
	sed -i "s/^node-id = .*/node-id = $1/" "$work/pathd.conf"
	kill -HUP "$pathd_pid"
	nap 1
}
set_id 7
exits "pr rekey succeeds" 0 pr rekey "$map"
check "the new key replaces the old key" wait_until 30 has_keys aabbccccbbaa0002 aabbccccbbaa0007
check "I/O completes with the new key" io_completes
stop_traffic "no I/O error"
fault refuse on 2
check "one path fails" wait_until 30 has_active "$map" 1
set_id 8
exits "pr rekey is refused while a path is down" 1 pr rekey "$map"
exits "pr rekey --force succeeds" 0 pr rekey --force "$map"
exits "node b fences node a by its new key" 0 on b pr fence 8 "$map"
fault refuse off 2
check "the failed session recovers" wait_until 60 eval '[ "$(sessions_up)" = 2 ]'
nap 2
equals "the fenced node has no registration" "$(registrations a)" 0
fatal_on_success refused "a write from the fenced node fails" "" 1 write
end_node b
