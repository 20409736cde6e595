#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that an iSCSI LUN excluded with "use = no" is an ordinary disk, while another LUN has a map.
. "$(dirname "$0")/../lib.sh" "$@"
needs sfdisk partx
disk_at() { ctl path list --json | jq -r ".paths[] | select(.lun == $1) | .device"; } # LUN
is_kept() { udevadm info --query=property "/dev/$1" | grep -qx SYSTEMD_READY=0; } # DISK
is_named() { disk=$(disk_at 1) && [ "$(readlink -e /dev/disk/by-label/plain)" = "/dev/${disk}1" ]; }
wwid_of() { dmsetup info -c --noheadings -o uuid "$1" | cut -d- -f2-; } # MAP
exclude() { printf '[map %s]\nuse = no\n' "$wwid" >"$work/pathd.conf"; }

network 1
start_udev
load_modules ext4
lio_disk one 32
lio_disk two 64
lio_target "$iqn" 1 one two
start_pathd
check "log in" log_in 1
node=$(ctl unit attach "$iqn" 1 --within 120s | grep -o '/dev/mapper/[^ ]*')
wwid=$(wwid_of "$node")
settle
check "a partition" sfdisk --quiet --no-reread --no-tell-kernel "$node" <<<'2048,32768'
check "with a file system" mkfs.ext4 -qF -L plain -E offset=$((2048 * 512)) "$node" 16M
settle
check "log out" ctl logout "$iqn"

exclude
ctl reload >/dev/null
check "log in, with the unit excluded" ctl login "$iqn"
check "its partition has its name" wait_until 30 is_named || exit
check "and systemd may have it" eval '! is_kept "$disk" && ! is_kept "${disk}1"'
check "the disk of the other unit is kept" is_kept "$(disk_at 0)"
check "detach" ctl unit detach "$iqn" 1 --within 120s
equals "no mark of it is left" "$(ls /run/pathd/claimed | grep -c except)" 0
fails_with "attach says what it could do" 'invalid:LUN 1' ctl unit attach "$iqn" 1 --within 120s
check "it is back" wait_until 30 is_named || exit

mkdir "$work/plain"
check "mounted" mount "/dev/${disk}1" "$work/plain"
kill_pathd
start_pathd
other=$(ctl unit attach "$iqn" 0 --within 120s | grep -o '/dev/mapper/[^ ]*')
printf '[map %s]\nuse = no\n' "$(wwid_of "$other")" >>"$work/pathd.conf"
settle
ctl reload >/dev/null
check "after a restart beside it the other is released, too" wait_until 60 eval '! is_kept "$(disk_at 0)"'
: >"$work/pathd.conf"
ctl reload >/dev/null
check "excluded no more, it gets no map" wait_until 60 has_problem map-not-made "${disk}1"
settle
check "and is not taken from systemd" eval '! is_kept "${disk}1"'
check "unmounted" umount "$work/plain"
check "now it is a path" wait_until 60 eval 'test -b "$node" && is_kept "$disk"'
settle
exclude
ctl reload >/dev/null
check "excluded again, it is the host's" wait_until 60 is_named
