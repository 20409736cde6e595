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
check "log in" log_in 2
check "two maps" wait_until 20 eval '[ "$(dmsetup ls --target multipath | wc -l)" = 2 ]'
settle
read -r volume other <<<"$(maps | tr '\n' ' ')"
[ "$(blockdev --getsz "/dev/mapper/$volume")" = 262144 ] || read -r other volume <<<"$volume $other"
check "each with two paths" eval 'wait_until 10 has_active "$volume" 2 && wait_until 10 has_active "$other" 2'

# ---- LVM and ext4, through a failover ----

# LVM gets its devices from udev and would refuse duplicate physical volumes.
quiet() { "$@" 2>"$work/lvm.err" && ! grep -E "WARNING|duplicate" "$work/lvm.err"; }
check "pvcreate" quiet pvcreate "/dev/mapper/$volume"
check "vgcreate" quiet vgcreate group "/dev/mapper/$volume"
check "lvcreate" quiet lvcreate -y -L 64M -n files group
settle
equals "LVM sees one device, the map" "$(pvs --noheadings -o pv_name | tr -d ' ')" "/dev/mapper/$volume"
check "mkfs" mkfs.ext4 -q /dev/group/files
settle
mkdir /mnt/files
check "mount" mount /dev/group/files /mnt/files
for disk in $(disks_of); do
	equals "$disk: udev keeps others away" \
		"$(udevadm info --query=property "/dev/$disk" | grep -E '^(ID_FS_TYPE|SYSTEMD_READY|DM_MULTIPATH_DEVICE_PATH)=' | sort | tr '\n' ' ')" \
		"DM_MULTIPATH_DEVICE_PATH=1 ID_FS_TYPE=mpath_member SYSTEMD_READY=0 "
done
check "no link by its content leads to a path" eval '! find /dev/disk/by-uuid /dev/disk/by-label /dev/disk/by-partuuid -lname "*/sd*" 2>/dev/null | grep .'
check "the map's content is known to udev" eval \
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
(cd "$work" && exec fio --output=files.log files.conf) >"$work/fio.log" 2>&1 &
writer=$!
nap 2
fault refuse on 1
check "failover: a path goes" wait_until 10 has_active "$volume" 1
nap 1
fault refuse off 1
check "failover: it comes back" wait_until 10 has_active "$volume" 2
fault reset on 2

# ---- rename while mounted ----

check "rename" ctl map rename "$volume" renamed
check "rename: the new node" wait_until 5 test -b /dev/mapper/renamed
check "rename: the old one is gone" wait_until 5 eval '! test -e "/dev/mapper/$volume"'
volume=renamed
check "rename: both paths" wait_until 10 has_active renamed 2
wait $writer
equals "verified files through all of that" "$?" 0

# ---- removal while it is open ----

fails_with "remove a map that is in use" busy ctl map remove renamed
check "it is still there" has_active renamed 2
fails_with "log out below it" last-session ctl logout "$iqn"
check "files are there" eval 'echo lives >/mnt/files/word && sync -f /mnt/files/word && grep -q lives /mnt/files/word'
check "umount" umount /mnt/files
intact check "the file system is whole" fsck.ext4 -fn /dev/group/files
check "the group ends" quiet vgchange -an group
settle
check "remove it now" ctl map remove renamed
check "it is gone" wait_until 10 eval '! test -e /dev/mapper/renamed'
check "the other is not" has_active "$other" 2
check "it comes back when it is looked for" ctl rescan "$iqn"
check "with both paths" wait_until 15 has_active renamed 2
check "LVM finds its group again" wait_until 10 eval 'vgchange -ay group && test -b /dev/group/files'
check "and the files" eval 'mount /dev/group/files /mnt/files && grep -q lives /mnt/files/word && umount /mnt/files'
vgchange -an group >/dev/null 2>&1
settle

# ---- partitions ----

# An MBR with one Linux partition of 16 MiB at offset 1 MiB.
check "a partition table" eval 'perl -e "print qq(\0) x 446, pack(q(C8VV), 0, 0, 0, 0, 0x83, 0, 0, 0, 2048, 32768), qq(\0) x 48, qq(\x55\xaa)" |
	dd of="/dev/mapper/$other" bs=512 conv=fsync 2>/dev/null'
partition=/dev/mapper/$other-part1
check "its partition becomes a map by itself" wait_until 15 test -b "$partition"
equals "of its size" "$(blockdev --getsz "$partition")" 32768
check "and carries data" dd if=/dev/zero of="$partition" bs=64k count=16 oflag=direct
exec {held}<"$partition"
fails_with "the map below an open partition cannot be removed" busy ctl map remove "$other"
check "the partition is still there" blockdev --getsz "$partition"
exec {held}<&-
settle
check "the map below an idle one can" ctl map remove "$other"
check "both are gone" wait_until 10 eval '! compgen -G "/dev/mapper/$other*"'
