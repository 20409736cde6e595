#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests pathd with non-iSCSI disks (scsi_debug): claimed and unclaimed disks, LUNs that grow, hosts that go
# offline, and disks that are removed.
. "$(dirname "$0")/../lib.sh" "$@"
traffic_iops=10

start_udev
load_modules dm-multipath
scsi_debug dev_size_mb=32 add_host=2 vpd_use_hostno=0 max_luns=2 delay=0
check "four disks appear" wait_until 20 eval '[ "$(compgen -G "/dev/sd?" | wc -l)" = 4 ]'
settle
lun() { echo /sys/bus/pseudo/drivers/scsi_debug/adapter"$1"/host*/target*/*:"$2"; } # ADAPTER LUN
disk() { local found; found=$(compgen -G "$(lun "$1" "$2")/block/sd*"); echo "${found##*/}"; }

# ---- not claimed ----

start_pathd - <<CONF
[claim]
transports = iscsi
same-array = scsi_debug
CONF
nap 1
equals "transport not claimed: no map is created" "$(dmsetup ls)" "No devices found"
end_pathd

# ---- claimed ----

# With the read-only descriptor of addpart, udev does not reread the partition table.
check "a disk has a partition" addpart "/dev/$(disk 1 0)" 1 2048 2048
settle
check "udev keeps the partition" test -e "/sys/class/block/$(disk 1 0)1"
start_pathd - <<CONF
[claim]
same-array = scsi_debug
[map]
policy = round-robin
no-path = queue
CONF
check "claimed: two maps are created" wait_until 20 eval '[ "$(dmsetup ls --target multipath | wc -l)" = 2 ]'
settle
map=$(maps | head -1)
for name in $(maps); do
	check "$name: both paths are active" wait_until 10 has_active "$name" 2
done
check "claimed: udev marks the disk as a multipath path" wait_until 20 eval \
	'udevadm info --query=property "/dev/$(disk 0 0)" | grep -qx DM_MULTIPATH_DEVICE_PATH=1'
check "claimed: the partition of a path is removed" wait_until 20 test ! -e "/sys/class/block/$(disk 1 0)1"
equals "claimed: udev runs no partx for a path without partitions" \
	"$(udevadm info --query=property "/dev/$(disk 0 0)" | grep -c ^DM_DEL_PART_NODES=)" 0

# ---- a path is set offline and then removed during I/O ----

check "background I/O starts" start_traffic 600
for lun in 0 1; do
	echo offline >"$(lun 0 $lun)/state"
done
check "disk offline: one path stays active" wait_until 15 has_active "$map" 1
for lun in 0 1; do
	echo running >"$(lun 0 $lun)/state"
done
check "disk running again: both paths are active" wait_until 30 has_active "$map" 2
echo 1 >"$(lun 1 0)/delete"
echo 1 >"$(lun 1 1)/delete"
# The port still exports the LUN, so a path check in flight may recreate the disk immediately.
check "disk deleted: the path is reported down" wait_until 15 grep -q "down: $map through .*LUN removed" "$work/pathd.log"
table_has_no_stale_disk() {
	local number
	path_words "$map" 0
	for number in "${path_words[@]}"; do
		[ -e "/sys/dev/block/$number" ] || return
	done
	[ ${#path_words[@]} -gt 0 ]
}
check "disk deleted: it is removed from the table" wait_until 15 table_has_no_stale_disk
scan=$(compgen -G "/sys/bus/pseudo/drivers/scsi_debug/adapter1/host*/scsi_host/host*/scan")
echo "- - -" >"$scan"
check "disk rescanned: both paths are active" wait_until 30 has_active "$map" 2
stop_traffic "no I/O error while disks are set offline and deleted"

# ---- a LUN grows and reports a unit attention ----

size=$(blockdev --getsize64 "/dev/mapper/$map")
echo 1 >/sys/bus/pseudo/drivers/scsi_debug/virtual_gb
check "a read succeeds despite the capacity change unit attention" dd if="/dev/mapper/$map" of=/dev/null bs=4k count=64 iflag=direct
check "LUN resized: the map has the new size" wait_until 30 eval '[ "$(blockdev --getsize64 "/dev/mapper/$map")" -gt $size ]'
check "LUN resized: both paths are active" wait_until 15 has_active "$map" 2
end_pathd
check "daemon stopped: the map keeps both paths" has_active "$map" 2
rm /run/pathd/claimed/* # as if another program had created the maps
start_pathd
check "daemon started: the map is adopted" wait_until 15 has_usable "$map" 2
check "the disks of adopted maps are claimed" wait_until 15 eval '[ "$(ls /run/pathd/claimed | wc -l)" = 4 ]'
end_pathd
settle
dmsetup remove_all
check "scsi_debug can be unloaded" modprobe -r scsi_debug

# ---- disks in direct use are not claimed: a two-disk file system whose mount lists only one ----

load_modules btrfs
scsi_debug dev_size_mb=32 add_host=2 vpd_use_hostno=1 per_host_store=1 delay=0
check "two disks appear" wait_until 20 eval '[ "$(compgen -G "/dev/sd?" | wc -l)" = 2 ]'
settle
disks=("/dev/$(disk 0 0)" "/dev/$(disk 1 0)")
check "a btrfs file system is created on both disks" mkfs.btrfs -q -M -d single -m single "${disks[@]}"
mkdir "$work/mnt"
check "the file system is mounted" mount "${disks[0]}" "$work/mnt"
start_pathd - <<CONF
[claim]
transports = iscsi
include = scsi_debug:*/*
CONF
event_names_user() { has_event map-load-failed "${disks[$1]##*/} .*$2"; } # DISK USER
check "mounted: an event reports the mount point that prevents a map" wait_until 20 event_names_user 0 "$work/mnt"
check "an event reports that btrfs uses the second disk" wait_until 20 event_names_user 1 btrfs
settle
equals "mounted: no map is created" "$(dmsetup ls)" "No devices found"
is_free() { ! udevadm info --query=property "$1" | grep -E 'SYSTEMD_READY=0|MULTIPATH_DEVICE_PATH=1'; } # DISK
check "mounted: udev does not hide the first disk from systemd" wait_until 10 is_free "${disks[0]}"
check "udev does not hide the second btrfs disk from systemd" wait_until 10 is_free "${disks[1]}"
umount "$work/mnt"
check "unmounted: two maps are created" wait_until 30 eval '[ "$(dmsetup ls --target multipath | wc -l)" = 2 ]'
