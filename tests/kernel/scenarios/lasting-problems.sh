#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The status keeps a problem for as long as it matters, and a restart of the daemon does not change it.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs jq
target=$PATHD_SOURCE/tests/targets/scripted/scripted-target

scripted() { "$target" --send "$work/scripted" "$@" >&2 || exit; }
restart() { end_pathd; start_pathd; nap 5; }
status_has() { check_json "$1" 0 "$2" ctl status; } # DESCRIPTION FILTER

network 2
load_modules sd_mod dm-mod
start_udev
spawn scripted.log nsenter --net=/run/netns/tgt "$target" --name "$iqn" --control "$work/scripted" \
	--port 10.0.1.2:3260 --port 10.0.2.2:3260 --tag-per-portal --lun 0=mapped,$((16 << 20))
check "the target starts" wait_until 60 test -S "$work/scripted" || exit
start_pathd
check "login succeeds" log_in 2 --persistent
check "the map has two paths" wait_map 2 60 || exit
settle

scripted fault 0 2a -1 02 07 27 07
dd if=/dev/zero of="/dev/mapper/$map" bs=4k count=1 oflag=direct status=none 2>/dev/null
nap 3
status_has "a failed write is reported" '[.problems[].event] == ["lun-out-of-space"]'
restart
expected_failure "a restart forgets the I/O errors of the last minute" \
	status_has "the next daemon reports it too" '[.problems[].event] == ["lun-out-of-space"]'
scripted heal 0

for _ in {1..5}; do fault carrier on 2; nap 4; fault carrier off 2; nap 16; done
status_has "a flapping link is reported" 'any(.problems[]; .cause == "carrier-flapping")'
restart
expected_failure "a restart forgets the losses of a link" \
	status_has "the next daemon reports that link too" 'any(.problems[]; .cause == "carrier-flapping")'
nap 130

# While another host holds an Exclusive Access reservation, LIO also rejects READ CAPACITY.
for opcode in 25 9e 28 88; do scripted fault 0 $opcode -1 18; done
nap 70
status_has "a passive cluster node is ok" '.state == "ok"'
restart
nap 15
expected_failure "a map whose size cannot be read is a problem, even if it is unused" \
	status_has "it is still ok after a restart" '.state == "ok"'
scripted heal 0
nap 70
status_has "the map is usable after the release of the reservation" '.state == "ok"'

exec {held}<"/dev/mapper/$map"
scripted size 0 $((8 << 20))
check "a rescan succeeds" ctl rescan --all
equals "the open map has shrunk" "$(blockdev --getsize64 "/dev/mapper/$map")" $((8 << 20))
expected_failure "a LUN that shrinks under its users is only an event" \
	status_has "the status reports the lost blocks" '.state != "ok"'
exec {held}<&-
