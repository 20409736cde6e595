#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A node leaves a cluster disk: while its map is open, while a path is down, and while that path holds the reservation.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

is_reserved() { grep Exclusive "$lio/core/fileio_0/one/pr/res_pr_type"; }
leave_without_path() { # CASE K
	fault refuse on "$2"
	check "$1: one path fails" wait_until 6 has_active "$map" 1
	settle
	exits "$1: pr leave succeeds" 0 pr leave "$map"
	equals "$1: only node b has a key" "$(nodes_with_keys)" 2
	fault refuse off "$2"
	check "$1: the path returns" wait_until 6 has_active "$map" 2
	equals "$1: it returns without a key" "$(nodes_with_keys)" 2
	check "$1: node b writes" on b write_to one
	exits "$1: node a joins again" 0 pr join "$map"
	check "$1: both paths have the key" wait_until 6 eval 'has_registrations a 2 && has_active "$map" 2'
	check "$1: node a writes" write 20
	check "$1: monitor succeeds" agent monitor
}

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_a
attach
start_node b 2
on b attach
join_disk one a b
check "a map with two paths is created" wait_map 2 6 || exit

# ---- the map is open ----

exec {user}<"/dev/mapper/$map"
refused "pr leave is refused while the map is open" "is open in process" 1 pr leave "$map"
check "mpathpersist cannot unregister the node's key" eval '! "$scenario_build/tools/pathd-mpathpersist" --out --register \
	--param-rk=aabbccccbbaa0001 --param-sark=0 "/dev/mapper/$map"'
equals "neither has removed a registration" "$(registrations a)" 2
exits "pr leave --force succeeds while the map is open" 0 pr leave "$map" --force
equals "node a has no registration" "$(registrations a)" 0
cannot_write "node a cannot write after it has left" a one
refused "a join is refused while the old user remains" "may have been fenced" 1 pr join "$map"
exec {user}<&-

# ---- one I_T nexus has another key ----

second=/dev/$(disks_of 2)
check "another key is registered on one path" wait_until 1 sg_persist --out --register --param-sark=aabbccccbbaa0063 "$second"
settle
refused "pr join is refused" "node 99 has this host's initiator name" 6 pr join "$map"
exits "pr join --force succeeds" 0 pr join "$map" --force
check "this node's key replaces the other key" wait_until 6 eval 'has_registrations a 2 && [ "$(nodes_with_keys)" = "1 2" ]'
check "100 writes succeed" write 100

# ---- a path is down ----

leave_without_path "all registrants" 2

settle
check "both nodes leave" eval 'pr leave --all && on b pr leave --all'
end_pathd
start_a 'type = write-exclusive-registrants'
join_disk one b a
equals "node a holds the reservation" "$(pr_field holder)" aabbccccbbaa0001
leave_without_path "single holder" "$(grep -oP 'Portal Group Tag: \K\d+' "$lio/core/fileio_0/one/pr/res_pr_holder_tg_port")"

# ---- the holder leaves the cluster, which ends the reservation ----

settle
check "the holder leaves" pr leave "$map"
check "the LUN has no reservation" eval '! is_reserved'
refused "monitor fails while node a is listed" "any host can write until node 1" 1 on b agent monitor
node_list=2=b write_node_list "$work/b"
check "monitor succeeds once node a is not listed" on b agent monitor
check "monitor has restored the reservation" is_reserved
cannot_write "node a cannot write" a one
end_node b
