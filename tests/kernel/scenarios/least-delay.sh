#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# least-delay uses historical-service-time, which prefers the faster path. Debian's kernels lack that
# selector, so the script tests the fallback to service-time. To test the selector, add its module to
# linux/lib/modules in the build directory, run depmod there, and set KERNEL=qemu.
. "$(dirname "$0")/../lib.sh" "$@"

network 2
load_modules sch_netem
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
printf '%s\n' "[map]" "marginal-failures = 0" >"$work/pathd.conf" # only the selector may avoid the slow path
start_pathd
modules=$(</proc/modules)
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 60 || exit
reply=$(ctl policy set "$map" least-delay)
table=$(dmsetup table "$map")
echo "$reply" >&2
check "the status has no problem" ctl status --check

reads_of() { awk '{ print $1 }' "/sys/block/$(disks_of "$1")/stat"; } # PATH
read_blocks() { dd if="/dev/mapper/$map" of=/dev/null bs=4k count="$1" iflag=direct status=none; }
if modinfo dm-historical-service-time >/dev/null; then
	check "the module is loaded at startup" grep dm_historical_service_time <<<"$modules"
	check "the table has historical-service-time" grep ' historical-service-time ' <<<"$table"
	equals "the map shows the selector" "$(map_field "$map" path_selector)" "historical-service-time 0"
	for slow in 1 2; do
		in_target tc qdisc add dev t$slow root netem delay 100ms
		check "path $slow is slow: reads succeed" read_blocks 100
		before=$(reads_of $slow)
		read_blocks 200
		at_most "path $slow is slow: it gets few of 200 reads" $(($(reads_of $slow) - before)) 40
		in_target tc qdisc del dev t$slow root
		ctl policy set "$map" default >&2 && ctl policy set "$map" least-delay >&2 # clears the history
	done
else
	check "the table has service-time" grep ' service-time ' <<<"$table"
	check "the reply explains that" grep 'note .*historical-service-time' <<<"$reply"
	check "reads succeed" read_blocks 10
fi
check "another policy is accepted" ctl policy set "$map" least-blocks
check_json "it has neither a note nor that selector" 0 '.map | .policy_note == null and .path_selector == null' \
	ctl map show "$map"
