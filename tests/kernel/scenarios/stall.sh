#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# pathd finds stalled requests from the kernel's counters, and logs one event for each stall.
. "$(dirname "$0")/../lib.sh" "$@"

network 1
start_udev
load_modules loop dm-mod
truncate -s 64M /tmp/disk.img
check "the backing device is created" dmsetup create backing --table "0 131072 linear $(losetup --find --show /tmp/disk.img) 0"
lio_block_disk one /dev/mapper/backing
lio_target "$iqn" 1 one
start_pathd - <<CONF
[session]
path-timeout = 10min
command-timeout = 10min
CONF
check "login succeeds" log_in 1
check "a map is created" wait_map 1 20 || exit
settle

start_read() {
	events_after=$(ctl status --json | jq .last_event)
	dd if="/dev/mapper/$map" of=/dev/null bs=4k count=1 skip=999 iflag=direct status=none &
	read_pid=$!
}
ends_with_one_event() { # NAME
	check "$1: the read completes" wait $read_pid
	check "$1: an event reports the stall" wait_until 10 has_event io-stalled
	check "$1: the status is ok again" wait_until 10 ctl status --check
	equals "$1: there is only one such event" "$(event_count io-stalled)" 1
}

dmsetup suspend backing
start_read
# Unlike a query of the counters, a query of the status does not start the sampling.
check "hung disk: the status reports the stall" wait_until 10 has_problem io-stalled
check_json "hung disk: the counters show the request" 0 \
	'.maps[0] | .stalled == 1 and .waiting_for == "response" and .longest_ms > 1000' ctl stats
ctl status >&2
dmsetup resume backing
ends_with_one_event "hung disk"

fault refuse on 1
ctl session drop 1 >&2
check "no path: the path fails" wait_until 10 has_active "$map" 0
start_read
check "no path: the read is queued" wait_until 10 grep -q '^State:.D' /proc/$read_pid/status
nap 2
fault refuse off 1
ends_with_one_event "no path"
ctl events --past >&2
