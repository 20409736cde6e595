#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests ALUA access states that change during I/O, and two nodes that prefer different port groups. Checks
# with the same number belong to one test case.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
first=$lio/core/fileio_0/one/alua/default_tg_pt_gp
second=$lio/core/fileio_0/one/alua/second
mkdir "$second"
echo 16 >"$second/tg_pt_gp_id"
echo 1 >"$second/alua_access_state" # 0 is active/optimized, 1 is active/non-optimized
echo second >"$(lio_tpg 2)/lun/lun_0/alua_tg_pt_gp"
start_a
attach
check "both paths are active" wait_map 2 30 || exit
join_disk one
check "the node joins on both paths" has_registrations a 2
handles_writes() { # K: checks that the next writes use that portal
	local disk before after
	disk=$(disks_of "$1")
	read -r _ _ before <<<"$(sectors "/dev/$disk")"
	write 8 >"$work/write.out" 2>&1 || return 1
	read -r _ _ after <<<"$(sectors "/dev/$disk")"
	[ $((after - before)) -ge 8 ]
}
check "I/O uses the optimized path" wait_until 10 handles_writes 1

# ---- an implicit transition that takes several seconds ----

swap() { # STATE-OF-FIRST STATE-OF-SECOND: both groups transition together for 5 s
	local waits=()
	echo 5000 | tee "$first/trans_delay_msecs" >"$second/trans_delay_msecs"
	echo "$1" >"$first/alua_access_state" &
	waits+=($!)
	echo "$2" >"$second/alua_access_state" &
	waits+=($!)
	wait "${waits[@]}"
}
check "background I/O starts" start_traffic 600
from=$(epoch_ms)
swap 1 0
ended=$(epoch_ms)
check "the ALUA transition takes 5 s" [ $((ended - from)) -ge 4900 ]
check "I/O completes after the transition" io_completes
stop_traffic "no I/O error during the transition"
check "I/O uses the newly optimized path" wait_until 30 handles_writes 2

# ---- two nodes prefer different port groups ----

start_node b 2
on b attach
join_disk one b
check "node b joins" wait_until 60 has_registrations b 2
prefer() { ctl policy set "$map" failover --preferred "$1"; } # PATH
check "node a prefers the first path" prefer "$(ctl path list --names | sed -n 1p)"
check "node b prefers the second path" on b prefer "$(on b ctl path list --names | sed -n 2p)"
for _ in 1 2 3 4 5; do
	check "node a can write" write 8
	nap 1
done
for group in "$first" "$second"; do
	equals "neither node changes the ALUA state: ${group##*/}" \
		"$(<"$group/alua_access_status")" "Altered by Implicit ALUA"
done
end_node b

# ---- a key that was registered with ALL_TG_PT ----

settle
check "pr leave succeeds" pr leave "$map"
equals "no registration is left after pr leave" "$(registrations a)" 0
# Without explicit ACLs, LIO registers only the sender, and a join can start on either path.
register_each_path() {
	local disk
	for disk in $(disks_of); do
		sg_persist --out --register --param-sark=aabbccccbbaa0001 --param-alltgpt "/dev/$disk" || return
	done
}
check "sg_persist registers the node's key with ALL_TG_PT" register_each_path
refused "pr join refuses a key that this node has not registered" "another host has registered" 6 pr join "$map"
# LIO changes such a registration only through a command with ALL_TG_PT.
refused "pr join --force names the remedy" "rejects REGISTER.*--param-alltgpt" 7 pr join "$map" --force
check "the map is no cluster disk" is_state off
check "sg_persist removes the registrations" sg_persist --out --register --param-rk=aabbccccbbaa0001 \
	--param-alltgpt "/dev/$(disks_of 1)"
check "pr join succeeds then" pr join "$map"
check "the node has its key on both paths" wait_until 3 has_registrations a 2
check "a write succeeds" wait_until 3 write
