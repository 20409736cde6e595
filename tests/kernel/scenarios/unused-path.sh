#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Default settings, ALUA, and one portal group for each path. The map always has writes in flight on
# the optimized path when the other path fails. That path has had no write, so it causes no warning.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"

has_writes_in_flight() { [ "$(awk '{ print $2 }' "/sys/block/$(disks_of 2)/inflight")" -gt 0 ]; }
unused_path_fails() { # NAME FAULT
	local writers=() writer
	for _ in 1 2 3; do
		dd if=/dev/zero of="/dev/mapper/$map" bs=4k count=40 oflag=direct status=none &
		writers+=($!)
	done
	check "$1: the optimized path has writes in flight" wait_until 5 has_writes_in_flight
	fault "$2" on 1
	check "$1: the unused path fails" wait_until 15 has_active "$map" 1
	check "$1: the writes continue" has_writes_in_flight
	nap 30 # longer than a write drain
	for writer in "${writers[@]}"; do check "$1: a writer succeeds" wait "$writer"; done
	equals "$1: the unused path has had no write" "$(awk '{ print $5 }' "/sys/block/$(disks_of 1)/stat")" 0
	check_json "$1: no resend is reported" 0 '.write_drain_timeouts == 0 and .unconfirmed_writes == []' ctl status
	fault "$2" off 1
	check "$1: the path recovers" wait_until 30 has_active "$map" 2
}

network 2
load_modules sch_netem
start_udev
lio_disk a1 64
lio_target "$iqn" 2 a1
lio_port_groups a1 0
echo 1 >"$lio/core/fileio_0/a1/alua/g1/alua_access_state"
start_pathd
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit
settle
in_target tc qdisc add dev t2 root netem delay 300ms

unused_path_fails "default policy" carrier
check "the policy failover is set" ctl policy set "$map" failover
unused_path_fails failover refuse
check "the policy round-robin-subset is set" ctl policy set "$map" round-robin-subset
nap 185 # its selector has no count, so only the time shows that the path has no write
unused_path_fails round-robin-subset refuse

# The same fault on a path that was in use a moment ago must still cause the warning.
dd if=/dev/zero of="/dev/mapper/$map" bs=4k count=40 oflag=direct status=none &
check "the optimized path has a write in flight" wait_until 5 has_writes_in_flight
fault refuse on 2
check "the writer succeeds on the other path" wait $!
check_json "its resend is reported" 0 '.write_drain_timeouts == 1' ctl status
fault refuse off 2
