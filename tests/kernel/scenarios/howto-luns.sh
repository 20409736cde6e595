#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Follows docs/howto/luns.md with default settings, while another LUN is under verified I/O. Between the blocks, this
# script does what the page asks of the array.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/guides.sh"
needs jq fio mkfs.ext4 resize2fs lsblk

guide_names='/^systemctl daemon-reload/d' # this guest has no systemd
has_size() { [ "$(blockdev --getsize64 /dev/mapper/data)" = $(($1 << 20)) ]; } # MIB

network 2
start_udev
lio_disk a1 64
lio_target "$iqn" 2 a1
start_pathd
check "login succeeds" log_in 2 --persistent
check "a map with two paths is created" wait_map 2 30 || exit
check "I/O runs on the first LUN" eval 'traffic_iops=10 start_traffic 600' || exit

# ---- adding ----

lio_disk b2 32 loop
lio_lun 1 1 b2
lio_lun 2 1 b2
next_block luns
check "the rescan prints the new device" block_shows /dev/mapper/mpath1
check "the WWID is shown" block_shows "$(lio_wwid b2)"
next_block luns
check "the new map has both paths" has_active data 2
check "the file system is mounted" mountpoint /srv/data || exit
head -c 256K /dev/urandom >"$work/data"
check "a file is written" dd if="$work/data" of=/srv/data/file bs=64k oflag=direct conv=fsync

# ---- growing ----

next_block luns
lio_resize b2 64
next_block luns
check "the map has the new size" wait_until 2 has_size 64
next_block luns
at_least "the file system has grown, in MiB" "$(df -m --output=size /srv/data | tail -n 1 | tr -d ' ')" 48
intact check "the data is unchanged" eval 'dd if=/srv/data/file bs=64k iflag=direct status=none | cmp - "$work/data"'

# ---- removing ----

ctl require add data >&2
next_block luns
equals "only the other map remains" "$(dmsetup ls --target multipath | cut -f1)" mpath0
equals "only the disks of the other LUN remain" "$(disks_of | wc -w)" 2
lio_no_lun 1 1
lio_no_lun 2 1
equals "the name is still stored" "$(ctl map list --absent --names)" data
next_block luns
equals "the name is no longer stored" "$(ctl map list --absent --names)" ""
check "no problem remains" wait_until 10 ctl status --check

stop_traffic "the first LUN has had no I/O error"
check_all_blocks_ran luns
end_pathd
