#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Upgrades both controllers of an ALUA array in turn, under verified I/O, with default settings and
# scsi_dh_alua. At each step, the status must show whether it is safe to stop the other controller.
. "$(dirname "$0")/../lib.sh" "$@"
optimized=0 non_optimized=1 standby=2 unavailable=3 transitioning=15
disks=(a1 a2)

# Controller 0 has the even portal groups, and controller 1 the odd ones.
ports_of() { echo $((2 - $1)) $((4 - $1)); } # CONTROLLER
set_state() { # CONTROLLER STATE
	local disk
	for disk in "${disks[@]}"; do echo "$2" >"$lio/core/fileio_0/$disk/alua/g$1/alua_access_state"; done
}
present_first_lun() { # CONTROLLER
	local k
	for k in $(ports_of "$1"); do
		lio_lun "$k" 0 a1 && echo "g$1" >"$(lio_tpg "$k")/lun/lun_0/alua_tg_pt_gp"
	done
}
# Succeeds if the maps have these states and numbers of usable paths, such as "degraded 2/4, ok 4/4".
maps_are() { # STATUS MAPS
	[ "$(ctl map list --json | jq -r '.maps | sort_by(.wwid) |
		map("\(.state) \(.paths_usable)/\(.paths)") | join(", ")')" = "$2" ] &&
		json_matches 0 ".state == \"$1\"" ctl status &&
		python3 -BS "$kernel_lib/long/random-faults/status.py" "$scenario_build/tools/pathctl"
}
expect() { # STEP STATUS MAPS
	check "$1: the status is $2, and the maps are $3" wait_until 12 maps_are "$2" "$3" || { ctl status >&2; exit; }
	check "$1: I/O completes" io_completes
}
handler_state_is() { [ "$(<"/sys/block/$(disks_of "$1" | cut -d' ' -f1)/device/access_state")" = "$2" ]; } # K STATE

upgrade() { # CONTROLLER
	local k partner=$((1 - $1))
	set_state "$1" $transitioning
	set_state $partner $optimized
	set_state "$1" $standby
	expect "controller $1 hands over" ok "ok 2/4, ok 2/4"

	set_state "$1" $unavailable
	for k in $(ports_of "$1"); do fault disabled on "$k" && lio_no_lun "$k" 0; done
	expect "controller $1 is down" degraded "degraded 2/4, degraded 2/4"

	set_state "$1" $non_optimized
	for k in $(ports_of "$1"); do fault disabled off "$k"; done
	expect "controller $1 returns without a LUN" degraded "degraded 2/4, ok 4/4"
	check "controller $1: the map names a portal without the LUN" \
		wait_until 6 json_matches 0 '.map.lun_missing_at != null' ctl map show "$map"

	present_first_lun "$1"
	expect "controller $1 presents the LUN" ok "ok 4/4, ok 4/4"
	check "controller $1: scsi_dh_alua has the new state" \
		wait_until 6 handler_state_is $((2 - $1)) active/non-optimized
}

network 4
load_modules scsi_dh_alua
start_udev
for disk in "${disks[@]}"; do lio_disk "$disk" 64; done
lio_target "$iqn" 4 "${disks[@]}"
for lun in "${!disks[@]}"; do lio_port_groups "${disks[lun]}" "$lun"; done
set_state 0 $optimized
set_state 1 $non_optimized
start_pathd
check "login succeeds" log_in 4 || exit
map=$(map_field "$(lio_wwid a1)" name)
check "the map has four paths" wait_until 12 has_active "$map" 4 || exit
settle
traffic_iops=4 start_traffic 3000
expect "before the upgrade" ok "ok 4/4, ok 4/4"
upgrade 0
upgrade 1
stop_traffic "no I/O has failed, and all data is correct"
