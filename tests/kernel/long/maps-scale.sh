#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests 1024 maps with four paths each: creation, failure and recovery of one path of each, and adoption.
# The disks are those of null_blk, so that mostly the cost of the maps is measured.
kernel_memory=1024
. "$(dirname "$0")/../lib.sh" "$@"
# shellcheck source=tests/kernel/maps.sh
. "$kernel_lib/maps.sh"

count=1024
load_modules dm-multipath dm-round-robin
modprobe null_blk nr_devices=$((4 * count)) hw_queue_depth=4 gb=1
mapfile -t disks < <(cat /sys/block/nullb*/dev)
equals "the kernel has four disks for each map" ${#disks[@]} $((4 * count)) || exit
a=("${disks[@]:0:count}") b=("${disks[@]:count:count}") c=("${disks[@]:2*count:count}") d=("${disks[@]:3*count}")
sectors=$(cat /sys/block/nullb0/size)
# A queue of 2048 requests takes 1 MiB of kernel memory per map.
echo 32 >/sys/module/dm_mod/parameters/dm_mq_queue_depth
publish_all() {
	local i u
	for ((i = 1; i <= count; i++)); do
		u=$((i - 1))
		echo "publish $i lun$i wwid$i $sectors round-robin queue ${a[u]}/0 ${b[u]}/0 ${c[u]}/0 ${d[u]}/0"
	done >&"$drive_in"
}
in_state() { # STATES: prints the number of maps with these path states
	dmsetup status 2>/dev/null | grep -cE "multipath$(printf '.*:[0-9]+ %s ' $1)"
}
wait_state() { # STATES SECONDS: waits until all maps have these path states; sets $took (ms)
	local from
	from=$(uptime_ms)
	wait_until "$2" eval "[ \$(in_state '$1') = $count ]"
	local result=$?
	took=$(($(uptime_ms) - from))
	return $result
}
resident() { awk '/VmRSS/ { print $2 }' "/proc/$drive_pid/status"; }
cpu() { awk '{ print ($14 + $15) * 10 }' "/proc/$drive_pid/stat"; } # ms
read_calls() { awk '/^syscr/ { print $2 }' "/proc/$drive_pid/io"; }
# Without iSCSI sockets that show it as idle, each map is sampled once per second. Its disks must not be.
only_samples_maps() {
	local from_ms calls
	from_ms=$(uptime_ms) calls=$(read_calls)
	nap 5
	calls=$(($(read_calls) - calls))
	[ $((calls / count)) -le $((($(uptime_ms) - from_ms) / 1000 + 1)) ]
}
within() { # NAME VALUE LIMIT UNIT
	local limit=$3
	if [ "$2" -le "$limit" ] 2>/dev/null; then ok "$1 ($2 $4)"; else not_ok "$1" "found $2 $4, at most $limit expected"; fi
}
ulimit -n 65536 # the daemon raises its limit too
start_drive
send_line release
before=$(resident)
publish_all
check "1024 maps are created" wait_state "A A A A" 120
made=$took
check "device nodes are created without udev" test -b "/dev/mapper/lun$count"
echo "maps created in $made ms, CPU $(cpu) ms, resident $before -> $(resident) kB" >&2
check "an idle map costs one read per second" wait_until 6 only_samples_maps
send_line trim # like an idle daemon
await_line ' trimmed ' 20
within "memory used for 4096 paths" $(($(resident) - before)) 6000 kB
busy=$(cpu)
nap 10
within "CPU time for each idle map and second" $((($(cpu) - busy) * 100 / count)) 100 us

from=$(cpu)
send_line "fail ${a[*]}"
check "one path of each map is failed" wait_state "F A A A" 30
echo "paths failed in $took ms" >&2
nap 3
within "CPU time to fail 1024 paths" $(($(cpu) - from)) 6000 ms
publish_all
check "all 1024 paths are reinstated" wait_state "A A A A" 30
echo "paths reinstated in $took ms" >&2
expect_no_line "no path failure or error is reported for these requested changes" 'path_failed|map_error'

kill_drive
start_drive
send_line found
from=$(cpu)
echo "opened with CPU $from ms" >&2
publish_all
send_line release
nap 3
within "CPU time to adopt 1024 maps" "$(cpu)" 5000 ms
listen
for ((i = 1; i <= count; i++)); do echo "remove $i"; done >&"$drive_in"
check "all maps are removed" wait_until 60 eval '[ "$(dmsetup ls 2>/dev/null | grep -c lun)" = 0 ]'
check "all device nodes are removed" wait_until 10 eval '[ "$(ls /dev/mapper)" = control ]'
end_drive
