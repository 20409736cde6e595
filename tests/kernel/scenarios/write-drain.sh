#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that the write drain survives an outage of all paths in the kernel data plane. See
# tests/lib/write-drain.sh.
. "$(dirname "$0")/../lib.sh" "$@"
. "$PATHD_SOURCE/tests/lib/write-drain.sh"

outage() { fault black "$1" 1 && fault black "$1" 2; }
write_block() { dd if="$1" of="/dev/mapper/$map" bs=4k count=1 seek="$2" oflag=direct conv=notrunc; }
write_is_in_flight() {
	local writes
	read -r _ writes <"/sys/block/$device/inflight"
	[ "$writes" -gt 0 ]
}
serve() {
	LD_PRELOAD=$scenario_build/tests/targets/slow-disk.so start_tgtd && tgt_target 1 "$iqn" &&
		tgt_lun 1 1 "$disk" one && tgt_open 1
}

network 2
start_udev
disk=/tmp/disk.img
delay_ms=12000 # the failure of both paths takes longer to detect than in the host scenario
truncate -s 16M "$disk"
check "tgtd starts" serve
start_pathd - <<<"$write_drain_config"
check "login succeeds" log_in 2 --persistent
check "a map with two paths is created" wait_map 2 20 || exit
device=$(basename "$(readlink -e "/dev/mapper/$map")")

check_queued_write
check_failed_write
check_crash
