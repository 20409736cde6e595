#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The commands that remove a plain disk or a map apply the same definition of "in use", and name the user.
. "$(dirname "$0")/../lib.sh" "$@"

network 1
start_udev
load_modules ext4
lio_disk one 32
lio_target "$iqn" 1 one
mkdir /mnt/data
adm() { "$scenario_build/tools/iscsiadm" "$@"; }
hold() { sleep 900 <>"$1" & holder=$!; wait_until 5 grep -qx sleep "/proc/$holder/comm"; } # DEVICE: for writing
release() { kill "$holder"; wait "$holder"; settle; }
remove_package() { PATH=$scenario_build/tools:$PATH sh "$PATHD_SOURCE/debian/pathd.prerm" remove; }
all_refuse() { # NAME PATTERN
	refused "$1: logout is refused" "$2" 1 ctl logout "$iqn"
	refused "$1: lun detach is refused" "$2" 1 ctl lun detach "$iqn" 0 --wait 2s
	refused "$1: the removal of the package is refused" "$2" 1 remove_package
}
check_users() { # KIND DEVICE
	check "$1: the device appears" wait_until 10 test -b "$2" || exit
	settle
	check "$1: a dry run succeeds while it is unused" ctl logout --all --dry-run
	check "$1: the dry run leaves the device" mkfs.ext4 -qF "$2"
	settle
	check "$1: it is mounted" mount "$2" /mnt/data
	all_refuse "$1, mounted" "mounted at /mnt/data"
	umount /mnt/data
	dmsetup create volume --table "0 2048 linear $2 0"
	all_refuse "$1, with a holder" "used by .*volume"
	dmsetup remove --retry volume
	hold "$2"
	all_refuse "$1, open" "process $holder \(sleep\)"
}

cp "$PATHD_SOURCE/packaging/00-compat.conf" "$work/pathd.conf"
start_pathd
check "login succeeds" log_in 1
check_users "plain disk" /dev/sda
release
echo , | sfdisk -q --wipe always /dev/sda >&2
check "a partition appears" wait_until 10 test -b /dev/sda1
settle
hold /dev/sda1
refused "a writer of a partition is a user" "process $holder" 1 ctl logout "$iqn"
release
check "a reader is no user" ctl logout "$iqn" --dry-run </dev/sda
wipefs -qa /dev/sda
hold /dev/sda
echo "iscsid.safe_logout = Yes" >/etc/iscsi/iscsid.conf
refused "iscsiadm refuses the logout with safe_logout" "process $holder" 28 adm -m session -u
: >/etc/iscsi/iscsid.conf
check "iscsiadm logs out by default, like the original" adm -m session -u
release
end_pathd

: >"$work/pathd.conf"
start_pathd
check "the second login succeeds" log_in 1
check "a map is created" wait_map 1 20 || exit
check_users map "/dev/mapper/$map"
refused "lun detach --map-only names the process" "process $holder" 1 ctl lun detach --map-only "$map"
check "iscsiadm logs out the last session of a map in use" adm -m session -u
dd if=/dev/zero of="/dev/mapper/$map" bs=4k count=1 oflag=direct conv=nocreat &
check "the map has no path" wait_until 10 has_active "$map" 0
check "the third login succeeds" log_in 1
check "a write has waited for that login" wait $!
release
hold "/dev/$(disks_of)"
refused "a writer of a map's path is a user" "process $holder" 1 ctl logout "$iqn"
release
check "logout succeeds without users" ctl logout "$iqn"

check "the fourth login succeeds" log_in 1
check "the map returns" wait_map 1 20 || exit
hold "/dev/mapper/$map"
refused "the removal of the package finds the user of the map" "in use" 1 remove_package
release
check "the removal succeeds as soon as that user has gone" remove_package
