#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# LIO does not respond on a connection while its backing disk executes a write from that connection. A write
# that takes longer than path-timeout, and than the kernel's own ping timeout, must complete on that connection.
. "$(dirname "$0")/../lib.sh" "$@"

network 2
start_udev
load_modules loop dm-mod dm-delay
truncate -s 64M /tmp/disk.img
disk=$(losetup --find --show /tmp/disk.img)
set_write_delay() { # MS
	dmsetup suspend slow 2>/dev/null
	dmsetup "${2:-load}" slow --table "0 131072 delay $disk 0 0 $disk 0 $1" && dmsetup resume slow
}
check "the dm-delay disk is created" set_write_delay 0 create
start_lio
directory=$lio/core/fileio_0/slow
mkdir -p "$directory"
echo "fd_dev_name=/dev/mapper/slow" >"$directory/control"
echo 1 >"$directory/enable"
echo serial-slow >"$directory/wwn/vpd_unit_serial"
lio_target "$iqn" 2 slow
start_pathd - <<CONF
[session]
nop-interval = 1s
nop-timeout = 30s
CONF
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit
check "the write delay is set to 9 s" set_write_delay 9000
one_path_active() { has_active "$map" 1; }
{ dd if=/dev/zero of="/dev/mapper/$map" bs=4k count=1 oflag=direct status=none && : >"$work/written"; } &
check "new I/O avoids the unresponsive path" wait_until 20 one_path_active
check "the write completes" wait_until 60 test -e "$work/written"
equals "no connection was dropped" "$(ctl session list --json | jq '[.sessions[].drops] | add')" 0
set_write_delay 0
check "both paths recover" wait_until 40 has_active "$map" 2
