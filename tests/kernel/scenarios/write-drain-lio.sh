#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# LIO has one portal group for each of two paths. It delays a login while old writes are running, which
# pathd must wait for. It refuses the login of a disabled portal group, which pathd must not wait for.
. "$(dirname "$0")/../lib.sh" "$@"

serve() {
	local backstore=$lio/core/iblock_0/disk k
	start_lio
	load_modules loop dm-mod dm-delay target_core_iblock
	truncate -s 64M /tmp/disk.img
	loop=$(losetup --find --show /tmp/disk.img)
	dmsetup create backing --table "0 131072 delay $loop 0 0 $loop 0 6000" || return
	mkdir -p "$backstore"
	echo udev_path=/dev/mapper/backing >"$backstore/control"
	echo 1 >"$backstore/enable"
	echo serial-one >"$backstore/wwn/vpd_unit_serial"
	lio_target "$iqn" 2
	for k in 1 2; do
		mkdir "$(lio_tpg $k)/lun/lun_0" && ln -s "$backstore" "$(lio_tpg $k)/lun/lun_0/disk" || return
	done
}
# Sets $busy to the path that has a write in flight.
find_write() {
	local writes
	for busy in 1 2; do
		read -r _ writes <"/sys/block/$(disks_of $busy)/inflight"
		[ "$writes" = 0 ] || return 0
	done
	return 1
}
start_write() {
	dd if=/dev/zero of="/dev/mapper/$map" bs=4k count=1 oflag=direct status=none &
	writer=$!
	wait_until 10 find_write
}
write_has_completed() { ! kill -0 "$writer" 2>/dev/null; }

network 2
start_udev
check "LIO starts" serve || exit
start_pathd - <<-CONF
	[session]
	reinstate-timeout = 2s
	drain-login-timeout = 10min
	[map]
	marginal-failures = 0
CONF
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit

check "slow disk: a write is in flight" start_write
check "slow disk: the connection is dropped" ctl session drop "$busy"
check "slow disk: the write succeeds" wait "$writer"
equals "slow disk: the delayed login confirms the write drain" "$(drain_timeouts)" 0
check "slow disk: the path recovers" wait_until 20 has_active "$map" 2

check "disabled group: a write is in flight" start_write
fault disabled on "$busy"
check "disabled group: the write completes on the other path" wait_until 60 write_has_completed &&
	check "disabled group: the write succeeds" wait "$writer"
equals "disabled group: the write drain times out" "$(drain_timeouts)" 1
