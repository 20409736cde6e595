#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A flush completes although it blocks LIO's connection for longer than nop-timeout.
. "$(dirname "$0")/../lib.sh" "$@"

network 2
start_udev
start_lio
load_modules loop dm-mod dm-delay
truncate -s 64M /tmp/disk.img
loop=$(losetup --find --show /tmp/disk.img)

delay_flushes() { # MS
	dmsetup load slow --table "0 131072 delay $loop 0 0 $loop 0 0 $loop 0 $1" && dmsetup resume slow
}
serve() {
	local backstore=$lio/core/fileio_0/slow
	dmsetup create slow --table "0 131072 linear $loop 0" && settle && mkdir -p "$backstore" &&
		echo "fd_dev_name=/dev/mapper/slow,fd_buffered_io=1" >"$backstore/control" &&
		echo 1 >"$backstore/enable" && echo serial-slow >"$backstore/wwn/vpd_unit_serial" &&
		lio_target "$iqn" 2 slow
}
has_dropped() { [ "$(ctl session list --json | jq '[.sessions[].drops] | add')" -gt 0 ]; }

check "LIO starts" serve
start_pathd - <<CONF
[session]
path-timeout = 500ms
nop-timeout = 500ms
CONF
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit
settle

# In the background, because a process that waits for the device cannot be killed.
check "the flush delay is set" delay_flushes 1500
{ sync "/dev/mapper/$map" && : >"$work/flushed"; } &
check "the flush completes" wait_until 60 test -e "$work/flushed"
check "the flush exceeded nop-timeout and caused a connection drop" has_dropped
check "the flush delay is removed" delay_flushes 0
check "both paths recover" wait_until 20 has_active "$map" 2
