#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs the kernel data plane with default settings and several LUNs under random lasting faults and
# ordinary work, in virtual time. random-faults.py selects the topology and the events, sends the I/O
# and checks its log. PEER=debian runs the same seed under iscsid and multipathd.
# Usage: random-faults.sh SEED|CASE; see CASES in random-faults.py
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/injection.sh"
helper() { python3 "$kernel_lib/long/random-faults.py" "$@"; }
helper plan "$1" >"$work/plan.log"
read -r topology paths <"$work/plan.log"
luns=(a1 a2 a3)

# ---- the array ----

map_lun() { # LUN DISK
	local k
	[ $served_by = lio ] || { tgt_lun 1 $(($1 + 1)) "/tmp/$2.img" "$2"; return; }
	for k in $(seq "$lio_tpgs"); do lio_lun "$k" "$1" "$2"; done
}
unmap_lun() { # LUN
	local k
	[ $served_by = lio ] || { tgt --op delete --mode logicalunit --tid 1 --lun $(($1 + 1)); return; }
	for k in $(seq "$lio_tpgs"); do lio_no_lun "$k" "$1"; done
}
alua() { # STATE STATE: of the controllers with the even and the odd paths
	local disk
	for disk in "${luns[@]}"; do
		echo "$1" >"$lio/core/fileio_0/$disk/alua/g0/alua_access_state"
		echo "$2" >"$lio/core/fileio_0/$disk/alua/g1/alua_access_state"
	done
}
start_array() {
	local k lun disk
	served_by=lio
	for disk in "${luns[@]}" b4; do lio_disk "$disk" 16; done
	echo 16 >"$lio/core/fileio_0/a2/attrib/optimal_sectors" # its disks start with requests of 8 KiB
	case $topology in
	tgt) served_by=tgt && start_tgtd && tgt_target 1 "$iqn" ;;
	shared) lio_target "$iqn" 1 && for k in $(seq 2 "$paths"); do lio_portal 1 "10.0.$k.2"; done ;;
	separate | alua) lio_target "$iqn" "$paths" ;;
	esac
	for lun in "${!luns[@]}"; do
		map_lun "$lun" "${luns[lun]}"
		[ "$topology" != alua ] || lio_port_groups "${luns[lun]}" "$lun"
	done
	[ "$topology" != alua ] || alua 0 1
	[ "$topology" != tgt ] || tgt_open 1
}

# ---- the host ----

start_daemons() { # multipathd uses all paths and queues for 15 minutes, like pathd
	[ "$PEER" != pathd ] || { start_pathd; return; }
	start_iscsid && start_multipathd - <<-CONF
	defaults {
		find_multipaths yes
	}
	overrides {
		path_grouping_policy group_by_prio
		no_path_retry 180
	}
	CONF
}
rescan() { if [ "$PEER" = pathd ]; then ctl rescan --all; else iscsiadm -m session --rescan; fi >&2 & }
raise_request_size() { echo 64 | tee /sys/block/{sd,dm-}*/queue/max_sectors_kb >&2; }
restart() { kill_daemons && restart_daemons; }
has_all_paths() {
	for map in "${names[@]}"; do has_active "$map" "$paths" || return; done
}
find_maps() {
	mapfile -t names < <(dmsetup ls --target multipath | cut -f1)
	[ ${#names[@]} = ${#luns[@]} ] && has_all_paths
}
status_matches_kernel() {
	for map in "${names[@]}"; do has_active "$map" "$(usable_paths "$map")" || return; done
}
expect_status() {
	[ "$PEER" != pathd ] || check "$at s: the status matches the kernel" wait_until 2 status_matches_kernel
}
expect_no_marginal_path() {
	[ "$PEER" != pathd ] || equals "$at s: the handover makes no path marginal" "$(ctl path list --output state | grep -c marginal)" 0
}
expect_recovery() {
	check "$at s: all paths have recovered" wait_until 1 has_all_paths
	[ "$PEER" != pathd ] || check "$at s: the status is ok" wait_until 1 ctl status --check
}

# ---- the run ----

network "$paths"
start_udev
load_modules xt_length
start_array
start_daemons
check "seed $1 ($topology, $paths paths): login succeeds" log_in "$paths" || exit
check "all maps have all paths" wait_until 10 find_maps || exit
nap 30
helper load "$work/stop" "${names[@]/#//dev/mapper/}" >"$work/requests.log" &
load=$! began=$SECONDS
while read -r -u 3 at event; do
	[ $((began + at)) -le $SECONDS ] || nap $((began + at - SECONDS))
	echo "$EPOCHREALTIME $event" >>"$work/faults.log"
	$event
done 3< <(sed 1d "$work/plan.log")
touch "$work/stop"
check "no request hangs" wait_until 6 eval "! kill -0 $load" || exit
check "the load has run to its end" wait $load
intact check "every read returns the last data written" helper integrity "$work"
check "I/O completes while a path works" helper progress "$work"
check "I/O fails only at the no-path deadline" helper deadline "$work"
helper summary "$work"
