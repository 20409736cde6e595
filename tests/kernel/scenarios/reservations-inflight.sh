#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Fences a node while the target is executing its writes. None of them may reach the medium after the fence
# has completed. The LUN is backed by a device that can be suspended.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

network 2
start_udev
start_lio
load_modules loop dm-mod target_core_iblock
truncate -s 64M /tmp/slow.img
echo "0 $((64 << 11)) linear $(losetup --find --show /tmp/slow.img) 0" | dmsetup create slow
backstore_dir=$lio/core/iblock_0/slow
mkdir -p "$backstore_dir"
echo udev_path=/dev/mapper/slow >"$backstore_dir/control"
echo 1 >"$backstore_dir/enable"
echo serial-slow >"$backstore_dir/wwn/vpd_unit_serial"
lio_target "$iqn" 2
for k in 1 2; do
	mkdir "$(lio_tpg $k)/lun/lun_0"
	ln -s "$backstore_dir" "$(lio_tpg $k)/lun/lun_0/disk"
done
start_a
attach
check "a map with two paths is created" wait_map 2 60 || exit
start_node b 2
on b attach
join_disk slow a b
socket="nbd+unix:///?socket=$work/b/run/nbd/$map.sock"

dmsetup suspend --noflush --nolockfs slow
fio --name=victim --filename="/dev/mapper/$map" --ioengine=libaio --iodepth=32 --direct=1 --rw=write \
	--bs=4k --size=128k --buffer_pattern=0xaa >"$work/fio.log" 2>&1 &
victim=$!
in_flight() {
	local reads writes
	read -r reads writes <"/sys/block/$(basename "$(readlink -e "/dev/mapper/$map")")/inflight"
	[ "$writes" = 32 ]
}
check "32 writes are in flight" wait_until 60 in_flight
(nap 3; epoch_ms >"$work/resumed"; dmsetup resume slow) &
exits "node b fences node a" 0 on b pr fence a
at_least "the fence does not complete while the writes are blocked" "$(epoch_ms)" "$(cat "$work/resumed")"
check "node b overwrites the same blocks" qemu-io -f raw -c "write -P 34 0 128k" "$socket" || { end_node b; exit 1; }
wait $victim
nap 2
check "no write of the fenced node overwrites node b's data" qemu-io -f raw -c "read -P 34 0 128k" "$socket"
end_node b
