#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# With coexist-with-multipathd, LVM needs the setting that doctor and pathd(8) name.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs pvcreate

export LVM_SUPPRESS_FD_WARNINGS=1
lvm_finding() { ctl doctor 2>&1 | grep -c '^warning: LVM'; }

network 2
start_udev
lio_disk one 32
lio_target "$iqn" 2 one
mkdir -p /etc/pathd
ln -sf "$work/pathd.conf" /etc/pathd/pathd.conf # doctor reads this file
start_pathd - <<<$'[daemon]\ncoexist-with-multipathd = yes'
check "the login succeeds" log_in 2
check "the map has two paths" wait_map 2 30 || exit
settle
check "pvcreate succeeds" pvcreate "/dev/mapper/$map"
check "by default, LVM reports duplicates" eval 'pvs 2>&1 | grep -iE "duplicate|not using device"'
equals "doctor reports that" "$(lvm_finding)" 1

printf '%s\n' 'devices {' '	external_device_info_source = "udev"' '}' >/etc/lvm/lvmlocal.conf
equals "with the setting, LVM sees only the map" "$(pvs --noheadings -o pv_name 2>&1 | xargs)" "/dev/mapper/$map"
check "a volume can be created" eval 'vgcreate group "/dev/mapper/$map" && lvcreate -n volume -L 8M group'
equals "doctor is satisfied" "$(lvm_finding)" 0
check "the volume can be deactivated" vgchange -an group
