#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Guest side of tests/bench/policies: random reads over a good path and a second path that is equal or worse.
# Prints lines "sample LINK-LOAD iops=N mb_s=N p99_ms=N".
# Usage: balance.sh peer|kernel|engine POLICY SECONDS LINK…
. "$PATHD_SOURCE/tests/kernel/lib.sh"
plane=$1 policy=$2 ms=$(awk "BEGIN { print int($3 * 1000) }")
declare -A links=(
	[equal]="delay 4ms rate 200mbit" [narrow]="delay 4ms rate 20mbit"
	[far]="delay 10ms rate 200mbit" [lossy]="delay 4ms rate 200mbit loss 2%")
shape() { in_target tc qdisc add dev "t$1" root netem limit 10000 ${links[$2]}; } # PATH LINK

start_peer() { # User-Mode Linux has no scsi_dh_alua, which multipathd would use for LIO
	start_iscsid && start_multipathd - <<-CONF
		defaults {
			find_multipaths no
			user_friendly_names yes
		}
		devices {
			device {
				vendor "LIO-ORG"
				product ".*"
				hardware_handler "0"
				path_grouping_policy multibus
				path_selector "service-time 0"
			}
		}
	CONF
}
attach_volume() { # sets $volume to fio's options
	log_in 2 || return
	if [ "$plane" = engine ]; then
		volume=(--ioengine=nbd "--uri=nbd+unix:///?socket=$pathd_run/nbd/mpath0.sock")
		wait_until 20 has_usable mpath0 2
	else
		wait_map 2 60 && settle
		volume=(--ioengine=libaio --direct=1 "--filename=/dev/mapper/$map")
		has_active "$map" 2
	fi
}
# The first job gives pathd the time to find a slow path. A mixed load has few requests, so it runs longer.
measure() { # LINK
	local single=()
	[ "$1" != far ] || single=(--name=depth-1 --stonewall --iodepth=1 "--runtime=$((3 * ms))ms")
	fio --thread "${volume[@]}" --size=64M --rw=randread --norandommap --bs=4k --iodepth=16 --time_based \
		--clocksource=clock_gettime --disk_util=0 --lat_percentiles=1 --ramp_time=300ms --output-format=json \
		--name=warm-up --rate_iops=60 --runtime=12 \
		"${single[@]}" \
		--name=depth-16 --stonewall --runtime="$ms"ms \
		--name=mixed --stonewall --bssplit=4k/80:256k/20 --runtime=$((3 * ms))ms |
		sed -n '/^{/,$p' | jq -r --arg link "$1" '.jobs[1:][] | select(.error == 0) | .jobname as $load | .read |
			"sample \($link)-\($load) iops=\(.iops | round) mb_s=\(.bw_bytes / 1e5 | round / 10)" +
			" p99_ms=\(.lat_ns.percentile."99.000000" / 1e5 | round / 10)"'
}

network 2
load_modules sch_netem
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
shape 2 equal
if [ "$plane" = peer ]; then
	start_peer && check "login succeeds" attach_volume || exit
else
	pathd_options=(--plane "$plane")
	printf '%s\n' "[map]" "policy = $policy" >"$work/pathd.conf"
	start_pathd
fi
for link in "${@:4}"; do # pathd gets new sessions each time, because a path may have become marginal
	[ "$plane" = peer ] || check "$link: login succeeds" attach_volume || exit
	shape 1 "$link"
	measure "$link"
	in_target tc qdisc del dev t1 root
	[ "$plane" = peer ] || check "$link: logout succeeds" wait_until 30 ctl logout "$iqn"
done
