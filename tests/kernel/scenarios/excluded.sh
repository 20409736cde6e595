#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that an iSCSI LUN excluded with "use = no" is an ordinary disk, while another LUN has a map.
. "$(dirname "$0")/../lib.sh" "$@"
needs sfdisk partx
disk_at() { ctl path list --json | jq -r ".paths[] | select(.lun == $1) | .device"; } # LUN
is_hidden_from_systemd() { udevadm info --query=property "/dev/$1" | grep -qx SYSTEMD_READY=0; } # DISK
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
check "login succeeds" log_in 1
node=$(ctl lun attach "$iqn" 1 --wait 120s | grep -o '/dev/mapper/[^ ]*')
wwid=$(wwid_of "$node")
settle
check "a partition is created" sfdisk --quiet --no-reread --no-tell-kernel "$node" <<<'2048,32768'
check "a file system is created in the partition" mkfs.ext4 -qF -L plain -E offset=$((2048 * 512)) "$node" 16M
settle
check "logout succeeds" ctl logout "$iqn"

exclude
ctl reload >/dev/null
check "login succeeds with LUN 1 excluded" ctl login "$iqn"
check "the by-label link points to the partition of the excluded disk" wait_until 30 is_named || exit
check "the excluded disk and its partition are not hidden from systemd" eval '! is_hidden_from_systemd "$disk" && ! is_hidden_from_systemd "${disk}1"'
check "the disk of the other LUN stays hidden from systemd" is_hidden_from_systemd "$(disk_at 0)"
check "lun detach succeeds" ctl lun detach "$iqn" 1 --wait 120s
equals "lun detach removes the exclusion marker" "$(ls /run/pathd/claimed | grep -c except)" 0
fails_with "lun attach reports that the excluded LUN gets no map" 'invalid:LUN 1' ctl lun attach "$iqn" 1 --wait 120s
check "the excluded disk reappears" wait_until 30 is_named || exit

mkdir "$work/plain"
check "the file system is mounted" mount "/dev/${disk}1" "$work/plain"
kill_pathd
start_pathd
other=$(ctl lun attach "$iqn" 0 --wait 120s | grep -o '/dev/mapper/[^ ]*')
printf '[map %s]\nuse = no\n' "$(wwid_of "$other")" >>"$work/pathd.conf"
settle
ctl reload >/dev/null
check "after a restart with that disk mounted, excluding the other LUN releases its disk" wait_until 60 eval '! is_hidden_from_systemd "$(disk_at 0)"'
: >"$work/pathd.conf"
ctl reload >/dev/null
check "a mounted disk gets no map when its exclusion is removed" wait_until 60 has_problem map-load-failed "${disk}1"
settle
check "the mounted partition is not hidden from systemd" eval '! is_hidden_from_systemd "${disk}1"'
check "the file system is unmounted" umount "$work/plain"
check "the disk becomes a path after it is unmounted" wait_until 60 eval 'test -b "$node" && is_hidden_from_systemd "$disk"'
settle
udevadm trigger --action=change --settle "/dev/$disk" # an event for a path whose partitions are already removed
exclude
ctl reload >/dev/null
check "excluding the LUN again restores the by-label link to the disk" wait_until 60 is_named
