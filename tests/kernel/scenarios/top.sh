#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The API returns the kernel's current counters, and pathctl top shows the rates and a broken path.
. "$(dirname "$0")/../lib.sh" "$@"
. "$PATHD_SOURCE/tests/lib/terminal.sh"

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_pathd
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit
settle

write_blocks() { dd if=/dev/zero of="/dev/mapper/$map" bs=4k count=10 oflag=direct status=none; }
write_blocks
check_json "the first query of all maps has the current counters" 0 '[.paths[].bytes_written] | add == 40960' ctl stats
write_blocks
check_json "the first query of one map has the current counters" 0 '[.paths[].bytes_written] | add == 81920' ctl stats "$map"

mkdir -p /dev/pts
mountpoint -q /dev/pts || mount -t devpts devpts /dev/pts
traffic_iops=10
check "background I/O starts" start_traffic 600
check "top starts" terminal_start 80 24 "$scenario_build/tools/pathctl" --socket "$pathd_run/pathd.sock" top
check "the map shows IOPS, throughput and latency" shows "^$map +ok +[1-9][0-9]* +[0-9.]+[KM] +[0-9.]+[KM] +[0-9.]+ms "
check "a path shows its portal and disk" shows "^ [0-9]+:0 10.0.2.2 $(disks_of 2) .*up "
fault refuse on 2
check "the cut path is shown as down" shows '^ [0-9]+:0 10.0.2.2 .* down '
check "the cause is shown" shows '^! portal 10.0.2.2:3260: connection refused'
screen >&2
fault refuse off 2
stop_traffic "no I/O error"

check "a file system is mounted" eval "mkfs.ext4 -qF /dev/mapper/$map && mount /dev/mapper/$map /mnt"
check "the map shows its policy and mount point" shows '^ least-queue-depth, on /mnt$'
refused "rescan accepts that mount point" "^/dev/mapper/$map: " 0 ctl rescan /mnt
umount /mnt

lio_disk two 64
lio_lun 1 10 two
lio_lun 2 10 two
check "a LUN with a longer number appears" eval 'ctl rescan --all && shows "^ [0-9]:10 10.0.2.2 sd"'
check "the disks of all paths are in one column" screen_matches '^ [0-9]:0 10.0.2.2  sd'
terminal_stop
