#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the users of a map: partitions, LVM and a file system during a failover, a rename while mounted, and
# removal while open. Only pathd may access the paths.
kernel_memory=640
. "$(dirname "$0")/../lib.sh" "$@"

network 2
start_udev
lio_disk one 128
lio_disk two 64
lio_target "$iqn" 2 one two
start_pathd
check "login succeeds" log_in 2
check "two maps are created" wait_until 20 eval '[ "$(dmsetup ls --target multipath | wc -l)" = 2 ]'
settle
read -r volume other <<<"$(maps | tr '\n' ' ')"
[ "$(blockdev --getsz "/dev/mapper/$volume")" = 262144 ] || read -r other volume <<<"$volume $other"
check "each map has two paths" eval 'wait_until 10 has_active "$volume" 2 && wait_until 10 has_active "$other" 2'

# ---- LVM and ext4, through a failover ----

# LVM gets its devices from udev and would refuse duplicate physical volumes.
quiet() { "$@" 2>"$work/lvm.err" && ! grep -E "WARNING|duplicate" "$work/lvm.err"; }
check "pvcreate succeeds" quiet pvcreate "/dev/mapper/$volume"
check "vgcreate succeeds" quiet vgcreate group "/dev/mapper/$volume"
check "lvcreate succeeds" quiet lvcreate -y -L 64M -n files group
settle
equals "LVM sees only the map" "$(pvs --noheadings -o pv_name | tr -d ' ')" "/dev/mapper/$volume"
check "mkfs succeeds" mkfs.ext4 -q /dev/group/files
settle
mkdir /mnt/files
check "mount succeeds" mount /dev/group/files /mnt/files
for disk in $(disks_of); do
	equals "$disk: udev marks it as a multipath path" \
		"$(udevadm info --query=property "/dev/$disk" | grep -E '^(ID_FS_TYPE|SYSTEMD_READY|DM_MULTIPATH_DEVICE_PATH)=' | sort | tr '\n' ' ')" \
		"DM_MULTIPATH_DEVICE_PATH=1 ID_FS_TYPE=mpath_member SYSTEMD_READY=0 "
done
check "no by-uuid, by-label or by-partuuid link points to a path" eval '! find /dev/disk/by-uuid /dev/disk/by-label /dev/disk/by-partuuid -lname "*/sd*" 2>/dev/null | grep .'
check "udev identifies the map as a physical volume" eval \
	'udevadm info --query=property "/dev/mapper/$volume" | grep -qx ID_FS_TYPE=LVM2_member'

cat >"$work/files.conf" <<JOBS
[files]
directory=/mnt/files
ioengine=psync
direct=1
thread=1
numjobs=4
rw=randwrite
bs=4k
size=4M
verify=crc32c
verify_backlog=64
verify_fatal=1
rate_iops=100
time_based=1
runtime=8
JOBS
(cd "$work" && exec "${paced_fio[@]}" --output=files.log files.conf) >"$work/fio.log" 2>&1 &
writer=$!
nap 2
fault refuse on 1
check "failover: a path fails" wait_until 10 has_active "$volume" 1
nap 1
fault refuse off 1
check "failover: the path recovers" wait_until 10 has_active "$volume" 2
fault reset on 2

# ---- rename while mounted ----

refused "map rename refuses the name of a logical volume" "another device-mapper device" 1 ctl map rename "$volume" group-files
refused "map rename refuses the name of the control device" "already in use" 1 ctl map rename "$volume" control
check "map rename accepts its current name" ctl map rename "$volume" "$volume"
check "map rename succeeds while mounted" ctl map rename "$volume" renamed
check "rename: the new device node exists" wait_until 5 test -b /dev/mapper/renamed
check "rename: the old device node is removed" wait_until 5 eval '! test -e "/dev/mapper/$volume"'
volume=renamed
check "rename: both paths are active" wait_until 10 has_active renamed 2
wait $writer
equals "verified file I/O succeeds during the failover and the rename" "$?" 0

# ---- removal while it is open ----

fails_with "lun detach --map-only fails while the map is in use" busy ctl lun detach --map-only renamed
check "the map remains after the failed removal" has_active renamed 2
fails_with "logout fails while the map is in use" last-session ctl logout "$iqn"
check "the file system still works after the failed logout" eval 'echo lives >/mnt/files/word && sync -f /mnt/files/word && grep -q lives /mnt/files/word'
check "umount succeeds" umount /mnt/files
intact check "fsck finds no error" fsck.ext4 -fn /dev/group/files
check "the volume group is deactivated" quiet vgchange -an group
settle
check "lun detach --map-only succeeds once the map is unused" ctl lun detach --map-only renamed
check "the map's device node is removed" wait_until 10 eval '! test -e /dev/mapper/renamed'
check "the other map is unaffected" has_active "$other" 2
check "rescan succeeds after the removal" ctl rescan "$iqn"
check "the rescan restores the map with both paths" wait_until 15 has_active renamed 2
check "LVM activates the volume group again" wait_until 10 eval 'vgchange -ay group && test -b /dev/group/files'
check "the files are intact" eval 'mount /dev/group/files /mnt/files && grep -q lives /mnt/files/word && umount /mnt/files'
vgchange -an group >/dev/null 2>&1
settle

# ---- partitions ----

# An MBR with one Linux partition of 16 MiB at offset 1 MiB.
check "a partition table is written" eval 'perl -e "print qq(\0) x 446, pack(q(C8VV), 0, 0, 0, 0, 0x83, 0, 0, 0, 2048, 32768), qq(\0) x 48, qq(\x55\xaa)" |
	dd of="/dev/mapper/$other" bs=512 conv=fsync 2>/dev/null'
partition=/dev/mapper/$other-part1
check "a device is created automatically for the partition" wait_until 15 test -b "$partition"
equals "the partition device has the correct size" "$(blockdev --getsz "$partition")" 32768
check "a write to the partition succeeds" dd if=/dev/zero of="$partition" bs=64k count=16 oflag=direct
exec {held}<"$partition"
fails_with "lun detach --map-only fails while a partition is open" busy ctl lun detach --map-only "$other"
check "the partition remains after the failed removal" blockdev --getsz "$partition"
exec {held}<&-
settle
check "lun detach --map-only succeeds after the partition is closed" ctl lun detach --map-only "$other"
check "the map and its partition are removed" wait_until 10 eval '! compgen -G "/dev/mapper/$other*"'

# ---- a slow udev program is not a user ----

mkdir -p /run/udev/rules.d
cat >/run/udev/rules.d/99-slow.rules <<'RULE'
ACTION=="change", KERNEL=="dm-*", ENV{SYNTH_UUID}=="?*", RUN+="/bin/sh -c 'exec <$devnode; touch /run/opened; sleep 3'"
RULE
udevadm control --reload
open_in_udev() {
	rm -f /run/opened
	udevadm trigger --action=change /dev/mapper/renamed
	check "a udev program has opened the map" wait_until 10 test -e /run/opened
}
open_in_udev
check "multipath -f waits for udev" "$scenario_build/tools/multipath" -f renamed
check "a rescan restores the map" ctl rescan "$iqn"
settle
vgchange -an group >/dev/null 2>&1
open_in_udev
check "a logout waits for udev" ctl logout "$iqn"
