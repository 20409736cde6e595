#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A plain disk whose LUN vanishes stays and is reported while it has a user, and works again when the LUN returns.
# Without a user, it is deleted. LIO has two plain disks, and tgtd has one.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs jq mkfs.ext4 tgtd

disk_at() { ctl lun list --json | jq -er ".volumes[] | select(.target == \"$1\" and .lun == $2) | .device"; } # TARGET LUN
write_block() { dd if=/dev/zero of="$1" bs=4k count=1 oflag=direct conv=nocreat,notrunc status=none; } # FILE
write_fd() { dd if=/dev/zero bs=4k count=1 conv=fsync status=none >&"$1"; } # FD
after() { nap "$1"; "${@:2}"; } # SECONDS COMMAND…; polling is slow in virtual time
is_ok() { ctl status --check; }
has_problem() { ctl status --json | jq -e "any(.problems[]; .disks == [\"$1\"])"; } # DISK
is_unmapped() { # DISK
	json_matches 2 "any(.problems[]; .cause == \"lun-unmapped\" and .disks == [\"$1\"])" ctl status --check &&
		json_matches 0 '.volumes[0].state == "failing"' ctl lun list "$1"
}
is_deleted() { [ ! -e "/sys/block/$1" ]; } # DISK
start_empty_tgtd() { start_tgtd && tgt_target 1 "$iqn" && tgt_open 1; }

network 2
start_udev
load_modules ext4 dm-mod
lio_disk a1 16
lio_disk b2 16
lio_disk c3 16
lio_target "$iqn" 1 a1 b2
start_pathd - <<<$'[claim]\nfind-multipaths = yes'
check "the login succeeds" log_in 1 || exit
check "both LUNs are plain disks" wait_until 30 json_matches 0 '.counts.disks_ok == 2' ctl status || exit
settle
first=$(disk_at "$iqn" 0) second=$(disk_at "$iqn" 1)

check "a plain disk cannot be disabled, even with --force" eval '! ctl path fail "/dev/$first" --force 2>"$work/error" && grep "plain disk" "$work/error"'
check_json "its path stays up" 0 'all(.paths[]; .state == "up")' ctl path list

lio_no_lun 1 1
check "a rescan succeeds after an unused LUN was unmapped" ctl rescan --all
check "the unused disk is deleted" after 10 is_deleted "$second"
nap 10
check_json "that is no incident" 0 '.incidents == []' ctl history

lio_lun 1 1 b2
ctl rescan --all
second=$(disk_at "$iqn" 1)
settle # reads of udev would fail, and be reported for a minute
exec {raw}<>"/dev/$second"
lio_no_lun 1 1
check "a rescan succeeds after a LUN in use was unmapped" ctl rescan --all
check "a disk that a process has open is reported" after 20 is_unmapped "$second"
lio_lun 1 1 b2
check "the problem ends when the LUN returns" after 20 is_ok
check "the process can write again" write_fd "$raw"
lio_no_lun 1 1
check "a write fails without the LUN" eval '! write_fd "$raw"'
check "the failed write reveals the loss" after 20 is_unmapped "$second"
lio_lun 1 1 c3
check "another LUN at that number does not inherit the disk" after 20 is_deleted "$second"
check "the process cannot write to the other LUN" eval '! write_fd "$raw"'
check "the replaced LUN is reported" after 10 has_problem "$second"
exec {raw}<&-
check "that report ends with the last user" after 20 is_ok

lio_no_lun 1 1
ctl rescan --all
dmsetup create upper --table "0 16384 linear /dev/$first 0"
settle
lio_no_lun 1 0 # LIO still lists LUN 0
write_block /dev/mapper/upper
check "a disk that another device holds is reported" after 20 is_unmapped "$first"
nap 150
check "the report stays" is_unmapped "$first"
end_pathd && start_pathd
check "the next daemon reports it too" after 20 has_problem "$first"
lio_lun 1 0 a1
check "the holder can write when the LUN returns" after 20 write_block /dev/mapper/upper
check "the status is ok again" after 70 is_ok

settle
echo 3 >"$lio/core/fileio_0/a1/alua/default_tg_pt_gp/alua_access_state"
check "an unavailable port is reported" after 40 has_problem "$first"
echo 0 >"$lio/core/fileio_0/a1/alua/default_tg_pt_gp/alua_access_state"
check "the report ends when the port is active" after 20 is_ok
lio_no_lun 1 0 && lio_lun 1 0 b2
check "a replaced LUN is reported for the holder of its disk" after 60 has_problem "$first"
dmsetup remove upper
check "that report ends with the holder" after 20 is_ok
ctl logout "$iqn"
lio_end

truncate -s 16M /tmp/tgt.img
start_empty_tgtd
tgt_lun 1 1 /tmp/tgt.img aaa
check "the login to tgtd succeeds" log_in 1 || exit
disk=$(disk_at "$iqn" 1)
settle
exec {raw}<>"/dev/$disk"
tgt --op update --mode logicalunit --tid 1 --lun 1 --params readonly=1
ctl rescan --all
nap 5
check "a write to a write-protected disk fails" eval '! write_fd "$raw"'
check "the write protection is reported" after 10 has_problem "$disk"
tgt --op update --mode logicalunit --tid 1 --lun 1 --params readonly=0
check "the report ends with the protection, without a rescan" after 70 is_ok
check "the disk is writable again" write_block "/dev/$disk"
exec {raw}<&-
check "the disk is mounted" eval 'after 5 write_block "/dev/$disk" && mkfs.ext4 -qE lazy_itable_init=0 "/dev/$disk" &&
	mount -m "/dev/$disk" /run/files && sync -f /run/files' || exit
nap 40
end_tgtd
start_empty_tgtd
check "a mounted disk is reported if the target restarts without its LUN" after 20 is_unmapped "$disk"
end_pathd && start_pathd
check "the next daemon reports the mounted disk too" after 20 has_problem "$disk"
# Until tgt_lun has set the identifier, the LUN has tgt's default one, and so is another volume.
kill -STOP "$pathd_pid"
tgt_lun 1 1 /tmp/tgt.img aaa
kill -CONT "$pathd_pid"
check "the problem ends when the LUN is added" after 20 is_ok
check "the file system works" dd if=/dev/zero of=/run/files/file bs=4k count=1 conv=fsync status=none
tgt --op delete --mode logicalunit --tid 1 --lun 1
check "the file system fails without the LUN" eval '! { touch /run/files/other && sync -f /run/files; }'
check "the mounted disk is reported" after 20 is_unmapped "$disk"
umount /run/files
check "the disk is deleted after the unmount" after 20 is_deleted "$disk"
check "the problem ends with it" after 5 is_ok
