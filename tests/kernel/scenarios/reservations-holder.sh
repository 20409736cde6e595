#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests reserving and releasing a LIO LUN, also while the holder's path is down, and changing a node's key.
# Numbers in check names identify the reference scenarios.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

traffic_iops=20
network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_a
attach
check "a map with two paths" wait_map 2 60 || exit
start_node b 2 'reserve = no'
on b attach
check "both nodes are in" wait_until 60 has_keys aabbccccbbaa0001 aabbccccbbaa0002

# ---- all registrants hold the reservation ----

exits "17: reserved already" 0 pr reserve "$map"
exits "19: all nodes hold it: not without --force" 1 pr release "$map"
fault refuse on 1
check "22: a path is away" wait_until 30 has_active "$map" 1
exits "22: another one releases it" 0 pr release --force "$map"
equals "19: no reservation" "$(pr_field type)" none
check "19: the keys stay" has_keys aabbccccbbaa0001 aabbccccbbaa0002
check "19: the other node only sees it" on b wait_until 30 is_state joined
fault refuse off 1
check "both paths" wait_until 60 has_active "$map" 2

# ---- a single holder ----

exits "a path of a holds it" 0 pr reserve --type write-exclusive-registrants "$map"
exits "18: the other node is told who has it" 0 on b pr reserve --type write-exclusive-registrants "$map"
check "18: node 1" grep -q 'node 1' "$work/exits.out"
exits "18: another type is a conflict" 8 on b pr reserve --type exclusive-access-registrants "$map"
exits "26: the other node releases nothing of a's" 8 on b pr release "$map"
equals "26: it stays" "$(pr_field holder)" aabbccccbbaa0001
holder=$(sed -n 's/.*Portal Group Tag: \([0-9]*\).*/\1/p' "$lio/core/fileio_0/one/pr/res_pr_holder_tg_port")
check "traffic" start_traffic 600
fault refuse on "$holder"
check "20: the holder's path is away" wait_until 30 has_active "$map" 1
exits "20: released nevertheless" 0 pr release "$map"
check "20: the other node has asked for one, too, and gets it" wait_until 30 eval \
	'[ "$(pr_field holder)" = aabbccccbbaa0002 ]'
check "20: I/O completes without the holder's path" io_completes
fault refuse off "$holder"
check "20: both paths are registered" wait_until 60 has_registered 2

# ---- key change ----

set_id() { # N
	sed -i "s/^node-id = .*/node-id = $1/" "$work/pathd.conf"
	kill -HUP "$pathd_pid"
	nap 1
}
set_id 7
exits "28: another key" 0 pr rekey "$map"
check "28: the old one is gone" wait_until 30 has_keys aabbccccbbaa0002 aabbccccbbaa0007
check "28: I/O completes with the new key" io_completes
stop_traffic "20, 28: no I/O error"
fault refuse on 2
check "29: a path is away" wait_until 30 has_active "$map" 1
set_id 8
exits "29: it would keep the old key" 1 pr rekey "$map"
exits "29: forced" 0 pr rekey --force "$map"
exits "29: fenced by its new key" 0 on b pr fence 8 "$map"
fault refuse off 2
check "29: the path that was away is back" wait_until 60 eval '[ "$(sessions_up)" = 2 ]'
nap 2
equals "29: it has no key" "$(registrations a)" 0
fatal_on_success refused "29: and writes nothing" "" 1 write
end_node b
