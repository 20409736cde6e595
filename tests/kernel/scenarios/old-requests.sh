#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Requests that the kernel refused when a session was lost are not used again: they would keep their age,
# and a lost write that seems to be old is not held (pathd/kernel/scsi/realloc-requests.c).
. "$(dirname "$0")/../lib.sh" "$@"

network 2
start_udev
start_lio
load_modules loop dm-mod dm-delay target_core_iblock
truncate -s 64M /tmp/disk.img
dmsetup create slow --table "0 131072 delay $(losetup --find --show /tmp/disk.img) 0 0 /dev/loop0 0 500"
lio_target "$iqn" 1
lio_portal 1 10.0.2.2 # of the same group: there the lost writes are asked for at once
unit=$lio/core/iblock_1/disk
mkdir -p "$unit" "$(lio_tpg 1)/lun/lun_0"
echo udev_path=/dev/mapper/slow >"$unit/control"
echo 1 >"$unit/enable"
echo serial-one >"$unit/wwn/vpd_unit_serial"
ln -s "$unit" "$(lio_tpg 1)/lun/lun_0/disk"
start_pathd - <<-CONF
	[map]
	marginal-failures = 0
CONF
check "log in" log_in 2
check "a map with two paths" wait_map 2 60 || exit
check "queue" ctl map set "$map" --no-path queue
disk=$(disks_of 1)
mount -t debugfs none /sys/kernel/debug

# All requests of both disks at once, which are 32 each, and no more after that.
for each in $(disks_of); do
	echo 32 >"/sys/block/$each/queue/nr_requests"
done
burst() {
	burst_from=$(uptime_ms)
	fio --name=burst --filename="/dev/mapper/$map" --size=60M --direct=1 --ioengine=libaio --iodepth=64 \
		--iodepth_batch=64 --rw=randwrite --bs=4k --number_ios=64 >>"$work/fio.log" 2>&1 &
	burst_pid=$!
	wait_until 20 all_out || not_ok "a burst of writes" "$(tail -n 1 "$work/fio.log")"
}
all_out() {
	mapfile -t requests <"/sys/kernel/debug/block/$disk/hctx0/busy"
	[ ${#requests[@]} -ge 24 ]
}
# How many of the requests that are out seem to have begun before the burst did.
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
# A scheduler that comes has another folder.
scheduler() { stat -c %i "/sys/block/$disk/queue/iosched"; }
is_renewed() { [ "$(scheduler)" != "$before" ]; }
# While writes are out, however long what came before has taken. It comes back when they are done
# elsewhere: they would use the same requests again.
lose_path() {
	wait $burst_pid
	burst
	before=$(scheduler)
	fault refuse on 1
	wait $burst_pid
	fault refuse off 1
	check "$1: the path comes back" wait_until 30 has_active "$map" 2
	check "$1: its disk gets new requests" wait_until 20 is_renewed
	nap 1
}

burst
count_old
equals "at first: old requests" $old 0
lose_path "a loss"
burst
count_old
equals "after a loss: old requests among ${#requests[@]}" $old 0

# Without a scheduler it uses requests of its host, which nobody can make anew.
wait $burst_pid
echo none >"/sys/block/$disk/queue/scheduler"
lose_path "a loss without a scheduler"
check "the disk is lent a scheduler" grep -qF '[mq-deadline]' "/sys/block/$disk/queue/scheduler"
burst
count_old
equals "and has no old requests either" $old 0

# The kernel holds no command that is older than six times this.
wait $burst_pid
echo 2 >"/sys/block/$disk/device/timeout"
nap 13
lose_path "the last loss"
equals "lost writes that were not held" "$(dmesg | grep -c 'timing out command')" 0
