#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests reservations with two sessions to one portal group, a port in standby, a LUN without reservation
# support, and a reservation that blocks READ CAPACITY.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

network 2
start_udev
lio_disk one 64
lio_disk aside 64
lio_disk bare 64
lio_disk wide 48
echo 0 >"$lio/core/fileio_0/bare/attrib/emulate_pr"
lio_target "$iqn-bare" 1 bare
lio_target "$iqn-aside" 2 aside
standby=$lio/core/fileio_0/aside/alua/standby
mkdir "$standby"
echo 16 >"$standby/tg_pt_gp_id"
echo 2 >"$standby/alua_access_state"
echo standby >"$(lio_tpg 2)/lun/lun_0/alua_tg_pt_gp"
lio_target "$iqn-wide" 2 wide
lio_target "$iqn-one" 1 one
lio_portal 1 10.0.2.2
start_a 'aptpl = yes'
log_in_to() { # TARGET: sets $map to the new map
	local before
	before=$(maps)
	iqn=$1 attach
	wait_until 30 eval '[ "$(maps)" != "$before" ]'
	map=$(grep -vxF "${before:-none}" <<<"$(maps)")
}

# ---- two sessions to one portal group ----

log_in_to "$iqn-one"
check "the node joins and reserves" pr unfence "$map"
check "both paths are active" wait_until 6 find_map_of one 2
check "100 writes succeed" write 100
equals "both sessions are registered" "$(registrations a)" 2
equals "APTPL is active on the LUN" \
	"$(<"$lio/core/fileio_0/one/pr/res_aptpl_active")" "APTPL Bit Status: Activated"
start_node b 2 'aptpl = yes'
iqn=$iqn-one on b attach
on b join_disk one
exits "node b fences node a" 0 on b pr fence a
check "node a reports that it is fenced" wait_until 30 is_state fenced
nap 2
equals "only one event is logged" "$(event_count node-fenced)" 1
fatal_on_success refused "a write from the fenced node fails" "" 1 write
exits "pr unfence succeeds" 0 pr unfence --without-reboot
end_node b

# ---- a port in standby ----

log_in_to "$iqn-aside"
check "the node joins and reserves" pr unfence "$map"
equals "the standby path is also registered" "$(registrations a aside)" 2
check "a write succeeds" wait_until 30 write
before=$(generation aside)
echo 2 >"$lio/core/fileio_0/aside/alua/default_tg_pt_gp/alua_access_state"
echo 0 >"$standby/alua_access_state"
check "a write succeeds after the other port becomes active" wait_until 30 write
equals "the ALUA change causes no new registration" "$(generation aside)" "$before"

# ---- no reservations ----

log_in_to "$iqn-bare"
exits "pr join fails on a LUN without reservation support" 7 pr join "$map"
check "a write succeeds" wait_until 3 write

# ---- another node has an exclusive access reservation ----

node_list=1=a,2=b,3=c start_node c 3 'type = exclusive-access-registrants'
iqn=$iqn-wide on c attach
check "node c takes an exclusive access reservation" on c wait_until 3 pr unfence "$(lio_wwid wide)"
log_in_to "$iqn-wide"
check "node a joins although READ CAPACITY fails until it is registered" pr join "$map"
check "both paths are active" wait_until 6 find_map_of wide 2
equals "the map has the LUN's size" "$(blockdev --getsize64 "/dev/mapper/$map")" $((48 << 20))
check "a write succeeds" write
end_node c
