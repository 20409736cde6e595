#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests pathd with non-iSCSI disks (scsi_debug): claimed and unclaimed disks, LUNs that grow, hosts that go
# offline, and disks that are removed.
. "$(dirname "$0")/../lib.sh" "$@"
traffic_iops=10

start_udev
load_modules dm-multipath
scsi_debug dev_size_mb=32 add_host=2 vpd_use_hostno=0 max_luns=2 delay=0
check "four disks" wait_until 20 eval '[ "$(compgen -G "/dev/sd?" | wc -l)" = 4 ]'
settle
lun() { echo /sys/bus/pseudo/drivers/scsi_debug/adapter"$1"/host*/target*/*:"$2"; } # ADAPTER LUN
disk() { local found; found=$(compgen -G "$(lun "$1" "$2")/block/sd*"); echo "${found##*/}"; }

# ---- not claimed ----

start_pathd - <<CONF
[claim]
transports = iscsi
same-storage = scsi_debug
CONF
nap 1
equals "not wanted: no map" "$(dmsetup ls)" "No devices found"
end_pathd

# ---- claimed ----

start_pathd - <<CONF
[claim]
same-storage = scsi_debug
[map]
policy = round-robin
no-path = queue
CONF
check "claimed: two maps" wait_until 20 eval '[ "$(dmsetup ls --target multipath | wc -l)" = 2 ]'
settle
map=$(maps | head -1)
for name in $(maps); do
	check "$name: two paths" wait_until 10 has_active "$name" 2
done
check "claimed: udev keeps others away" wait_until 20 eval \
	'udevadm info --query=property "/dev/$(disk 0 0)" | grep -qx DM_MULTIPATH_DEVICE_PATH=1'

# ---- a path is set offline and then removed during I/O ----

check "traffic" start_traffic 600
for lun in 0 1; do
	echo offline >"$(lun 0 $lun)/state"
done
check "offline: one path is left" wait_until 15 has_active "$map" 1
for lun in 0 1; do
	echo running >"$(lun 0 $lun)/state"
done
check "running: two paths" wait_until 30 has_active "$map" 2
echo 1 >"$(lun 1 0)/delete"
echo 1 >"$(lun 1 1)/delete"
# The port still exports the LUN, so a path check in flight may recreate the disk immediately.
check "pulled: the path ends" wait_until 15 grep -q "down: $map through .*LUN removed" "$work/pathd.log"
names_no_gone_disk() {
	local number
	path_words "$map" 0
	for number in "${path_words[@]}"; do
		[ -e "/sys/dev/block/$number" ] || return
	done
	[ ${#path_words[@]} -gt 0 ]
}
check "pulled: its disk leaves the table" wait_until 15 names_no_gone_disk
scan=$(compgen -G "/sys/bus/pseudo/drivers/scsi_debug/adapter1/host*/scsi_host/host*/scan")
echo "- - -" >"$scan"
check "put back: two paths" wait_until 30 has_active "$map" 2
stop_traffic "offline and pulled under traffic: no I/O error"

# ---- a LUN grows and reports a unit attention ----

size=$(blockdev --getsize64 "/dev/mapper/$map")
echo 1 >/sys/bus/pseudo/drivers/scsi_debug/virtual_gb
check "a command meets the unit attention" dd if="/dev/mapper/$map" of=/dev/null bs=4k count=64 iflag=direct
check "grown: the map has the new size" wait_until 30 eval '[ "$(blockdev --getsize64 "/dev/mapper/$map")" -gt $size ]'
check "grown: two paths" wait_until 15 has_active "$map" 2
end_pathd
check "ended: the maps stay" has_active "$map" 2
rm /run/pathd/claimed/* # as if another program had created the maps
start_pathd
check "started: they are taken over" wait_until 15 has_usable "$map" 2
check "and their disks claimed" wait_until 15 eval '[ "$(ls /run/pathd/claimed | wc -l)" = 4 ]'
end_pathd
settle
dmsetup remove_all
check "no disk is left" modprobe -r scsi_debug

# ---- disks in direct use are not claimed: a two-disk file system whose mount lists only one ----

load_modules btrfs
scsi_debug dev_size_mb=32 add_host=2 vpd_use_hostno=1 per_host_store=1 delay=0
check "two disks" wait_until 20 eval '[ "$(compgen -G "/dev/sd?" | wc -l)" = 2 ]'
settle
disks=("/dev/$(disk 0 0)" "/dev/$(disk 1 0)")
check "a btrfs over both" mkfs.btrfs -q -M -d single -m single "${disks[@]}"
mkdir "$work/mnt"
check "mounted" mount "${disks[0]}" "$work/mnt"
start_pathd - <<CONF
[claim]
transports = iscsi
include = scsi_debug:*/*
CONF
says() { has_event map-not-made "${disks[$1]##*/} .*$2"; } # DISK USER
check "mounted: no map, and why" wait_until 20 says 0 "$work/mnt"
check "so is the other one" wait_until 20 says 1 btrfs
settle
equals "mounted: no map" "$(dmsetup ls)" "No devices found"
is_free() { ! udevadm info --query=property "$1" | grep -E 'SYSTEMD_READY=0|MULTIPATH_DEVICE_PATH=1'; } # DISK
check "mounted: systemd keeps it" wait_until 10 is_free "${disks[0]}"
check "the other one, too" wait_until 10 is_free "${disks[1]}"
umount "$work/mnt"
check "free: two maps" wait_until 30 eval '[ "$(dmsetup ls --target multipath | wc -l)" = 2 ]'
