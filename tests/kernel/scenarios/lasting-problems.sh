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
status_has "the next daemon reports it too" '[.problems[].event] == ["lun-out-of-space"]'
scripted heal 0

for _ in {1..5}; do fault carrier on 2; nap 4; fault carrier off 2; nap 16; done
status_has "a flapping link is reported" 'any(.problems[]; .cause == "carrier-flapping")'
restart
status_has "the next daemon reports that link too" 'any(.problems[]; .cause == "carrier-flapping")'
nap 130

# While another host holds an Exclusive Access reservation, LIO also rejects READ CAPACITY.
for opcode in 25 9e 28 88; do scripted fault 0 $opcode -1 18; done
nap 70
status_has "a passive cluster node is ok" '.state == "ok"'
restart
nap 15
status_has "it is still ok after a restart" '.state == "ok"'
ctl logout "$iqn" >&2
ctl login "$iqn" --persistent >&2
nap 40
status_has "after a new login, the lack of a device is reported" '.state == "failed"'
ctl acknowledge "$map"
status_has "one acknowledgement accepts that" '.state == "ok"'
scripted heal 0
nap 70
status_has "the map is usable after the release of the reservation" '.state == "ok"'

exec {held}<"/dev/mapper/$map"
scripted size 0 $((8 << 20))
check "a rescan succeeds" ctl rescan --all
equals "the open map has shrunk" "$(blockdev --getsize64 "/dev/mapper/$map")" $((8 << 20))
nap 5
status_has "the status reports the lost blocks" '[.problems[].event] == ["lun-shrunk"]'
restart {held}<&-
status_has "the next daemon reports them too" '[.problems[].event] == ["lun-shrunk"]'
scripted size 0 $((16 << 20))
nap 70
status_has "the report ends when the LUN has its size again" '.state == "ok"'
scripted size 0 $((12 << 20))
nap 70
status_has "another loss is found without a rescan" '[.problems[].event] == ["lun-shrunk"]'
ctl acknowledge "$map"
status_has "an acknowledgement accepts the new size" '.state == "ok"'
exec {held}<&-
scripted size 0 $((8 << 20))
nap 70
status_has "an unused LUN may shrink" '.state == "ok"'

load_modules ext4
check "the map is mounted" eval 'mkfs.ext4 -qE lazy_itable_init=0 "/dev/mapper/$map" && mount "/dev/mapper/$map" /mnt' || exit
for k in 1 2; do fault refuse on $k; done
nap 10
restart
dmsetup message "$map" 0 fail_if_no_path
check "its file system fails during an outage" eval '! { touch /mnt/file && sync /mnt/file && sync -f /mnt; }'
nap 10
is_stopped="any(.problems[]; .event == \"file-system-stopped\" and .maps == [\"$map\"])"
status_has "a daemon that has never had a path reports that" "$is_stopped"
restart
status_has "so does the next one" "$is_stopped"
for k in 1 2; do fault refuse off $k; done
nap 30
status_has "the report outlasts the outage" "$is_stopped"
umount /mnt
nap 5
status_has "the unmount clears the report" '.state == "ok"'
