#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# One of two cables is out, which harms no I/O. The array then pauses briefly several times, and later has medium errors.
# Each of these faults is one incident, with only its own effects.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs jq tgtd

read_block() { dd if="/dev/mapper/$map" of=/dev/null bs=4k skip=99 count=1 iflag=direct status=none; }
pause_array() { # SECONDS
	read_block
	kill -STOP "$tgtd_pid"
	read_block &
	nap "$1"
	kill -CONT "$tgtd_pid"
	wait $!
}

network 2
load_modules sd_mod dm-mod
truncate -s 32M /tmp/lun
start_tgtd && tgt_target 1 "$iqn" && tgt_lun 1 1 /tmp/lun vol1 && tgt_open 1
start_pathd
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 30 || exit
fault carrier on 2
nap 120

for _ in {1..5}; do pause_array 2.7; nap 30; done
truncate -s 0 /tmp/lun
for _ in {1..3}; do check "a read fails" eval '! read_block'; nap 2; done
check_json "the unreadable volume is failing" 0 '[.volumes[].state] == ["failing"]' ctl lun list
exits "the status is failed" 2 ctl status --check
nap 20
ctl history >&2
check_json "each fault is one incident" 0 '[.incidents[] | .cause // .event] == ["no-carrier", "io-stalled", "lun-medium-error"]' ctl history
check_json "the cable has no wait and no error" 0 '.incidents[0] | [.io, .longest_wait_ms, .errors // 0] == ["continues", null, 0]' ctl history
check_json "the pauses are counted" 0 '.incidents[1] | .occurrences >= 3 and .longest_wait_ms > 2000' ctl history
check_json "the errors belong to the array" 0 '.incidents[2].errors > 0' ctl history
