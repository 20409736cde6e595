#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the udev rules. A claimed disk is marked as a path and hidden from other programs. A map is probed
# if its content may have changed, but never while it has no usable path. Uses LVM, a file system, and both
# current versions of the device-mapper udev rules.
. "$(dirname "$0")/../lib.sh" "$@"

property() { # DEVICE NAME
	udevadm info --query=property --property="$2" --value "/dev/$1"
}
ready() { # DEVICE: prints 0 or 1; Debian 13's systemd omits SYSTEMD_READY=1
	local ready
	ready=$(property "$1" SYSTEMD_READY)
	echo "${ready:-1}"
}
trigger() { udevadm trigger --action="${2:-change}" --settle "/dev/$1"; }
mark() { mkdir -p /run/pathd/claimed && : >"/run/pathd/claimed/$1"; }
port_of() { basename "$(readlink -f "/sys/block/$1/device/..")"; }

load_modules dm-multipath dm-round-robin ext4
start_udev
scsi_debug dev_size_mb=64 add_host=2 vpd_use_hostno=0 per_host_store=0
check "two disks appear" wait_until 20 test -b /dev/sdb
settle

# ---- paths ----

check "a file system is created on the disk" mkfs.ext4 -q /dev/sda
trigger sda
trigger sdb
equals "udev also detects the file system on the other path" "$(property sdb ID_FS_TYPE)" ext4
mark "$(port_of sda)"
trigger sda
equals "claimed: ID_FS_TYPE is mpath_member" "$(property sda ID_FS_TYPE)" mpath_member
equals "claimed: DM_MULTIPATH_DEVICE_PATH is 1" "$(property sda DM_MULTIPATH_DEVICE_PATH)" 1
equals "claimed: SYSTEMD_READY is 0" "$(property sda SYSTEMD_READY)" 0
equals "claimed: the disk has no by-uuid link" "$(udevadm info --query=symlink /dev/sda | grep -c by-uuid)" 0
equals "not claimed: the disk's properties are unchanged" "$(property sdb ID_FS_TYPE)$(property sdb DM_MULTIPATH_DEVICE_PATH)" ext4
rm "/run/pathd/claimed/$(port_of sda)"
trigger sda
equals "claim marker removed: the disk's properties are restored" "$(property sda ID_FS_TYPE)$(property sda DM_MULTIPATH_DEVICE_PATH)" ext4
mark "$(port_of sda)"
mark "$(port_of sdb)"
trigger sda
trigger sdb

# ---- a map ----

# Converts the host's version 2 rules (Debian 12) to version 3 (Debian 13, Fedora, Arch, RHEL 10). Three
# changes affect other rules: one variable is removed, two begin with a dot, and one flag is not restored
# from the udev database.
version_3() {
	local name
	for name in 55-dm 60-persistent-storage-dm; do
		sed -E -e 's/\{DM_(SUSPENDED|NOSCAN)\}/{.DM_\1}/g' \
			-e '/DM_UDEV_RULES"|\{DM_UDEV_RULES\}/d' -e 's/(DM_UDEV_RULES_VSN\}=)"2"/\1"3"/' \
			-e 's/^IMPORT\{db\}="DM_UDEV_DISABLE_OTHER_RULES_FLAG"/IMPORT{db}="DM_COOKIE_DISABLE_OTHER_RULES_FLAG"/' \
			"/lib/udev/rules.d/$name.rules" >"/etc/udev/rules.d/$name.rules"
	done
	udevadm control --reload
}
version_2() {
	rm /etc/udev/rules.d/{55-dm,60-persistent-storage-dm}.rules
	udevadm control --reload
}
reads() { awk '{ print $1 }' "/sys/block/$map/stat"; }
map_table="0 131072 multipath 1 queue_if_no_path 0 1 1 round-robin 0 2 1 8:0 1 8:16 1"
check_map_lifecycle() { # VERSION
	local before
	check "$1: a map is created" dmsetup create -u mpath-3600a one --table "$map_table"
	settle
	map=$(basename "$(readlink -f /dev/mapper/one)")
	equals "$1: udev detects the map's file system" "$(property "$map" ID_FS_TYPE)" ext4
	equals "$1: the map is ready for systemd" "$(ready "$map")" 1
	check "$1: the by-uuid link points to the map" test "$(readlink -f /dev/disk/by-uuid/*)" = "/dev/$map"
	mkdir -p "$work/mnt"
	# Without these options, ext4 keeps reading intermittently in the background.
	check "$1: the map is mounted" mount -o noinit_itable,no_prefetch_block_bitmaps /dev/mapper/one "$work/mnt"
	settle
	before=$(reads)
	dmsetup message one 0 fail_path 8:0
	settle
	equals "$1: one path failed: udev does not probe the map" "$(reads)" "$before"
	equals "$1: one path failed: the map keeps its properties" "$(property "$map" ID_FS_TYPE) $(ready "$map")" "ext4 1"
	check "$1: one path failed: the map keeps its links" test -L /dev/disk/by-id/dm-uuid-mpath-3600a -a "$(readlink -f /dev/disk/by-uuid/*)" = "/dev/$map"
	dmsetup message one 0 fail_path 8:16
	settle
	equals "$1: no path: probing is disabled" "$(property "$map" DM_NOSCAN)$(property "$map" DM_UDEV_DISABLE_OTHER_RULES_FLAG)" 11
	equals "$1: no path: the mounted map stays ready for systemd" "$(ready "$map")" 1
	check "$1: no path: udevadm trigger does not hang" timeout 10 udevadm trigger --settle "/dev/$map"
	equals "$1: no path: probing stays disabled after the trigger" "$(property "$map" DM_NOSCAN)$(ready "$map")" 11
	dmsetup message one 0 reinstate_path 8:0
	settle
	equals "$1: path reinstated: probing is enabled" "$(property "$map" DM_NOSCAN)$(property "$map" DM_UDEV_DISABLE_OTHER_RULES_FLAG)" ""
	equals "$1: path reinstated: udev detects the file system" "$(property "$map" ID_FS_TYPE)" ext4
	before=$(reads)
	dmsetup message one 0 reinstate_path 8:16
	settle
	equals "$1: second path reinstated: udev does not probe the map" "$(reads)" "$before"
	# Real-time priority keeps other processes from running between the two messages. The kernel then
	# sends both uevents, in reverse order.
	chrt --fifo 50 sh -c 'dmsetup message one 0 fail_path 8:0; dmsetup message one 0 fail_path 8:16'
	check "$1: all paths failed together: no uevent hangs" settle 20
	equals "$1: all paths failed together: probing is disabled" "$(property "$map" DM_NOSCAN)$(property "$map" DM_UDEV_DISABLE_OTHER_RULES_FLAG)" 11
	dmsetup message one 0 reinstate_path 8:0
	dmsetup message one 0 reinstate_path 8:16
	settle
	check "$1: the file system stays mounted and writable" sh -c "echo all >$work/mnt/x && sync && umount $work/mnt"
}
version_3
check_map_lifecycle "version 3"
dmsetup remove one
settle
version_2
check_map_lifecycle "version 2"

# Writes an MBR with one partition of 16384 sectors at sector 2048.
partition() { # DEVICE
	printf '\0\0\0\0\x83\0\0\0\x00\x08\0\0\x00\x40\0\0' | dd of="$1" bs=1 seek=446 conv=notrunc &&
		printf '\x55\xaa' | dd of="$1" bs=1 seek=510 conv=notrunc
}

# ---- LVM, and a partition ----

check "an LVM volume is created" sh -c 'wipefs -aq /dev/mapper/one && pvcreate -qq /dev/mapper/one && vgcreate -qq group /dev/mapper/one && lvcreate -qq -n volume -L 8m group'
check "LVM uses the map as the physical volume" test "$(pvs --noheadings -o pv_name | tr -d ' ')" = /dev/mapper/one
vgchange -qq -an group
settle
dmsetup remove one
settle
check "the map is removed" test ! -e /dev/mapper/one
vgscan --mknodes -qq
equals "udev does not identify the paths as physical volumes" "$(property sda ID_FS_TYPE) $(property sdb ID_FS_TYPE)" "mpath_member mpath_member"
trigger sda add
trigger sdb add
equals "adding a path activates no logical volume" "$(dmsetup ls --target linear | grep -c volume)" 0
dmsetup create -u mpath-3600a one --table "$map_table"
settle
map=$(basename "$(readlink -f /dev/mapper/one)")
equals "udev identifies the map as a physical volume" "$(property "$map" ID_FS_TYPE)" LVM2_member
check "the volume group is activated automatically" wait_until 20 test -b /dev/group/volume
vgremove -qq -f group
wipefs -aq /dev/mapper/one
dmsetup remove one

for prefix in mpath pathd; do
	dmsetup create -u $prefix-3600a one --table "$map_table"
	settle
	check "$prefix: a partition table is written" partition /dev/mapper/one
	dmsetup remove one
	settle
	dmsetup create -u $prefix-3600a one --table "$map_table"
	settle
	check "$prefix: a device is created for the map's partition" wait_until 10 test -b /dev/mapper/one-part1
	dmsetup remove one-part1
	settle
	dmsetup remove one
	settle
done

# ---- a map that is created without paths ----

dmsetup create -u mpath-3600b empty --notable
dmsetup load empty --table "0 131072 multipath 1 queue_if_no_path 0 0 0"
dmsetup resume empty
settle 20
check "a map without paths does not block udev" test -e /dev/mapper/empty
dmsetup message empty 0 fail_if_no_path
dmsetup remove empty
