#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Counts pathd's work for each path, with default settings: at login, at rest, and when a LUN is added.
# The counts do not depend on the load. tests/bench/scale measures the times.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs strace

luns=24 paths=48
network 2
load_modules sd_mod
for ((n = 100; n < 102 + luns; n++)); do
	lio_disk "d$n" 1
done
lio_target "$iqn" 2 $(seq -f d%g 100 $((99 + luns)))
start_pathd

start_trace() { # logs the files that pathd opens
	chrt --rr 3 strace -f -e trace=openat -o "$work/trace.log" -p "$pathd_pid" 2>"$work/strace" &
	tracer=$!
	wait_until 10 grep -q attached "$work/strace" || not_ok "strace attaches" "$(cat "$work/strace")"
}
end_trace() {
	kill -INT $tracer
	wait $tracer
}
has_paths() { # N: all maps together have N paths
	local found=(/sys/block/dm-*/slaves/sd*)
	[ ${#found[@]} = "$1" ]
}
count_commands() { # sets $commands to the number of SCSI commands since the last call, on the first disks
	local file value sum=0
	for file in "${counters[@]}"; do
		read -r value <"$file"
		sum=$((sum + value))
	done
	commands=$((sum - ${commands_before:-0})) commands_before=$sum
}

start_trace
check "login" log_in 2
check "all maps have their paths" wait_until 60 has_paths $paths
end_trace
listings=$(grep -c '"/sys/block"' "$work/trace.log")
at_least "the login looks for loop devices" "$listings" 1
at_most "the login lists the block devices once for each pass, not for each disk" "$listings" 10

counters=(/sys/class/scsi_device/*/device/iorequest_cnt)
nap 70
count_commands
start_trace
nap 120
end_trace
count_commands
# In a minute, a path on LIO gets TEST UNIT READY, two VPD pages and two reads. Each map also gets four
# commands for its size and write protection, and each target twelve polls for LUN changes.
at_least "an idle path is checked (SCSI commands in two minutes)" $((commands / paths)) 10
at_most "an idle path gets few SCSI commands in two minutes" $((commands / paths)) 15
equals "path checks read no I/O counters" "$(grep -cE '"/sys/dev/block/(8|6[5-7]):[0-9]+/stat"' "$work/trace.log")" 0
at_most "an idle path causes few opens in /sys and /dev in a minute" \
	$(($(grep -cE '"/(sys|dev)/' "$work/trace.log") / 2 / paths)) 18

# Each LUN is added just after a round of periodic checks, so that the next round is not counted.
has_had_round() {
	count_commands
	[ $commands -ge $((paths / 4)) ]
}
for lun in $luns $((luns + 1)); do
	check "the periodic checks run" wait_until 4 has_had_round
	nap 3
	count_commands
	lio_lun 1 "$lun" "d$((100 + lun))"
	lio_lun 2 "$lun" "d$((100 + lun))"
	check "attach LUN $lun" ctl lun attach "$iqn" "$lun"
	nap 8
	count_commands
	at_least "each path is checked twice after a LUN is added (SCSI commands)" $((commands / paths)) 5
	at_most "each path gets few SCSI commands when a LUN is added" $((commands / paths)) 5
done
