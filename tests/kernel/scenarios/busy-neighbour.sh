#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# One LUN has more writes queued than the target's command window holds, and completes none of them.
# With the default settings, another LUN of the same sessions must still complete its reads.
. "$(dirname "$0")/../lib.sh" "$@"

network 2
start_udev
load_modules dm-mod dm-zero
dmsetup create busy --table "0 131072 zero"
lio_block_disk a1 /dev/mapper/busy
lio_disk b2 64
lio_target "$iqn" 2 a1 b2
device_of() { echo "/dev/disk/by-id/dm-uuid-mpath-$(lio_wwid "$1")"; } # DISK
has_maps() { has_active "$(device_of a1)" 2 && has_active "$(device_of b2)" 2; }
start_initiator
check "login succeeds" log_in 2
check "both maps have two paths" wait_until 20 has_maps || exit
settle

dmsetup suspend busy
spawn fio.log fio --thread --name=busy --filename="$(device_of a1)" --direct=1 --bs=4k --rw=write:4k \
	--ioengine=libaio --iodepth=256 --iodepth_batch_submit=256 --io_size=1M
has_queued_writes() { awk '{ writes += $2 } END { exit writes < 60 }' /sys/block/sd*/inflight; }
check "the busy LUN has queued writes" wait_until 5 has_queued_writes
dd if="$(device_of b2)" of=/dev/null bs=4k count=200 iflag=direct && touch "$work/read" &
check "the other LUN completes reads meanwhile" wait_until 2 test -e "$work/read"
dmsetup resume busy
check "the writes complete" wait "$spawned"

[ "$PEER" = pathd ] || exit 0
settle
check "logout succeeds" ctl logout --all
check "a login with another depth succeeds" log_in 2 --lun-queue-depth 100
equals "all disks have that depth" "$(sort -u /sys/block/sd*/device/queue_depth)" 100
