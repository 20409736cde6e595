#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A thousand maps of four paths: made, a host that shows all of them lost and back, taken over. The
# maps share four disks, which device-mapper allows; so nothing but maps is measured.
kernel_memory=1024
. "$(dirname "$0")/../lib.sh" "$@"
# shellcheck source=tests/kernel/maps.sh
. "$kernel_lib/maps.sh"

four_paths
# A map's queue of 2048 requests takes a MiB of the kernel.
echo 32 >/sys/module/dm_mod/parameters/dm_mq_queue_depth
count=1024
publish_all() { # PATH…
	local i
	for ((i = 1; i <= count; i++)); do
		echo "publish $i lun$i wwid$i $sectors round-robin queue $*"
	done >&"$drive_in"
}
in_state() { dmsetup status 2>/dev/null | grep -c "multipath .* $1"; } # PATTERN: how many maps
wait_state() { # PATTERN SECONDS: ms from now until all maps are so, in $took
	local from
	from=$(uptime_ms)
	wait_until "$2" eval "[ \$(in_state '$1') = $count ]"
	local result=$?
	took=$(($(uptime_ms) - from))
	return $result
}
resident() { awk '/VmRSS/ { print $2 }' "/proc/$drive_pid/status"; }
cpu() { awk '{ print ($14 + $15) * 10 }' "/proc/$drive_pid/stat"; } # ms
within() { # NAME VALUE LIMIT UNIT
	local limit=$3
	[ "$4" != ms ] || limit=$((limit * checks_patience)) # a guest counts time that others took from it
	if [ "$2" -le "$limit" ] 2>/dev/null; then ok "$1 ($2 $4)"; else not_ok "$1" "$2 $4, more than $limit"; fi
}
start_drive
ask release
before=$(resident)
publish_all "$a/0" "$b/0" "$c/0" "$d/0"
check "1024 maps are made" wait_state "$a A .*$b A .*$c A .*$d A" 120
made=$took
check "without udev their nodes are made too" test -b "/dev/mapper/lun$count"
echo "made in $made ms, CPU $(cpu) ms, resident $before -> $(resident) kB" >&2
within "memory of 4096 paths" $(($(resident) - before)) 6000 kB
nap 3
busy=$(cpu)
nap 10
within "CPU of 10 s without anything to do" $(($(cpu) - busy)) 50 ms

from=$(cpu)
ask "fail $a"
check "a host of 1024 paths is lost" wait_state "$a F .*$b A .*$c A .*$d A" 30
echo "failed in $took ms" >&2
nap 3
within "CPU of that" $(($(cpu) - from)) 6000 ms
publish_all "$a/0" "$b/0" "$c/0" "$d/0"
check "it is back" wait_state "$a A .*$b A .*$c A .*$d A" 30
echo "back in $took ms" >&2
not_heard "nobody takes any of that for a failure" 'path_failed|trouble'

kill_drive
start_drive
ask found
from=$(cpu)
echo "opened with CPU $from ms" >&2
publish_all "$a/0" "$b/0" "$c/0" "$d/0"
ask release
nap 3
within "CPU of taking 1024 maps over" "$(cpu)" 5000 ms
listen
for ((i = 1; i <= count; i++)); do echo "remove $i"; done >&"$drive_in"
check "all are removed" wait_until 60 eval '[ "$(dmsetup ls 2>/dev/null | grep -c lun)" = 0 ]'
check "and their nodes with them" wait_until 10 eval '[ "$(ls /dev/mapper)" = control ]'
end_drive
