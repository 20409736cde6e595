#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that block requests that the kernel rejected during a session failure are not reused. They would
# keep their age, and the kernel does not hold an unacknowledged write that appears to be old. See
# pathd/kernel/scsi/realloc-requests.c.
. "$(dirname "$0")/../lib.sh" "$@"

network 2
start_udev
start_lio
load_modules loop dm-mod dm-delay target_core_iblock
truncate -s 64M /tmp/disk.img
dmsetup create slow --table "0 131072 delay $(losetup --find --show /tmp/disk.img) 0 0 /dev/loop0 0 500"
lio_target "$iqn" 1
lio_portal 1 10.0.2.2 # in the same portal group, so the write drain can start immediately
backstore_dir=$lio/core/iblock_1/disk
mkdir -p "$backstore_dir" "$(lio_tpg 1)/lun/lun_0"
echo udev_path=/dev/mapper/slow >"$backstore_dir/control"
echo 1 >"$backstore_dir/enable"
echo serial-one >"$backstore_dir/wwn/vpd_unit_serial"
ln -s "$backstore_dir" "$(lio_tpg 1)/lun/lun_0/disk"
start_pathd - <<-CONF
	[map]
	marginal-failures = 0
CONF
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 60 || exit
check "no-path is set to queue" ctl map set "$map" --no-path queue
disk=$(disks_of 1)
mount -t debugfs none /sys/kernel/debug

# A burst uses exactly all requests of both disks, 32 each.
for each in $(disks_of); do
	echo 32 >"/sys/block/$each/queue/nr_requests"
done
burst() {
	burst_from=$(uptime_ms)
	fio --name=burst --filename="/dev/mapper/$map" --size=60M --direct=1 --ioengine=libaio --iodepth=64 \
		--iodepth_batch=64 --rw=randwrite --bs=4k --number_ios=64 >>"$work/fio.log" 2>&1 &
	burst_pid=$!
	wait_until 20 all_in_flight || not_ok "a burst of writes is outstanding" "$(tail -n 1 "$work/fio.log")"
}
all_in_flight() {
	mapfile -t requests <"/sys/kernel/debug/block/$disk/hctx0/busy"
	[ ${#requests[@]} -ge 24 ]
}
# Sets $old to the number of outstanding requests that appear to be older than the burst.
count_old() {
	local request age now
	now=$(uptime_ms)
	old=0
	for request in "${requests[@]}"; do
		[[ $request =~ allocated\ ([0-9]+)\.([0-9]+)\ s ]] || continue
		age=$((BASH_REMATCH[1] * 1000 + 10#${BASH_REMATCH[2]}))
		[ $age -le $((now - burst_from)) ] || old=$((old + 1))
	done
}
# A newly attached I/O scheduler has a new sysfs directory, with another inode number.
scheduler() { stat -c %i "/sys/block/$disk/queue/iosched"; }
is_renewed() { [ "$(scheduler)" != "$before" ]; }
# Fails the path during a new burst, so that writes are outstanding however long earlier steps took.
# Restores it only after they have completed on the other path, or they would reuse the same requests.
lose_path() {
	wait $burst_pid
	burst
	before=$(scheduler)
	fault refuse on 1
	wait $burst_pid
	fault refuse off 1
	check "$1: the path recovers" wait_until 30 has_active "$map" 2
	check "$1: the disk's block requests are reallocated" wait_until 20 is_renewed
	nap 1
}

burst
count_old
equals "before any path failure: no request has a stale age" $old 0
lose_path "first path failure"
burst
count_old
equals "after a path failure: none of ${#requests[@]} requests has a stale age" $old 0

# Without a scheduler, the disk uses the requests of its SCSI host, which cannot be reallocated.
wait $burst_pid
echo none >"/sys/block/$disk/queue/scheduler"
lose_path "path failure without an I/O scheduler"
check "pathd attaches mq-deadline to a disk without a scheduler" grep -qF '[mq-deadline]' "/sys/block/$disk/queue/scheduler"
burst
count_old
equals "no request has a stale age with the attached scheduler" $old 0

# The kernel does not hold a command that is older than six times this timeout.
wait $burst_pid
echo 2 >"/sys/block/$disk/device/timeout"
nap 13
lose_path "path failure with a short disk timeout"
equals "the kernel times out no unacknowledged write" "$(dmesg | grep -c 'timing out command')" 0
