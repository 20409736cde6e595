#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# On tgt, as on SPDK, a new login has no key. dm-multipath does not retry a reservation conflict, so a write that
# was in flight must wait for the registration.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
needs tgtd mkfs.ext4

has_write_in_flight() { grep -qv ' 0$' /sys/block/sd*/inflight; }
write_during_reconnect() {
	local writer
	settle
	fault black on 1
	write &
	writer=$!
	wait_until 10 has_write_in_flight && ctl session drop 1 || return
	fault black off 1
	wait "$writer"
}
write_during_restart() {
	local writer
	end_pathd
	fault refuse on 1
	write &
	writer=$!
	wait_until 10 eval '[ "$(session_states)" != LOGGED_IN ]'
	fault refuse off 1
	start_pathd
	wait "$writer"
}
find_plain() { plain=$(ctl path list --json | jq -r '.paths[] | select(.lun == 2) | .device') && [ -b "/dev/$plain" ]; }

network 1
start_udev
load_modules ext4
truncate -s 16M /tmp/one.img /tmp/two.img
start_tgtd && tgt_target 1 "$iqn" && tgt_lun 1 1 /tmp/one.img one && tgt_lun 1 2 /tmp/two.img two && tgt_open 1 || exit
tgt --op update --mode logicalunit --tid 1 --lun 2 --params product_id=PLAIN
node_list=1=a start_a '[claim]' 'exclude = */PLAIN'
attach
check "the cluster disk has a map" wait_map 1 20 || exit
check "the node joins" pr join "$map"
check "a write that is in flight during a reconnect succeeds" write_during_reconnect

check "the other LUN is a plain disk" wait_until 10 find_plain || exit
mkdir "$work/plain"
check "it is mounted" eval 'mkfs.ext4 -qF "/dev/$plain" && mount -o ro "/dev/$plain" "$work/plain"' || exit
check "pathd notices that" wait_until 10 grep -qx 120 "/sys/class/iscsi_session/session$(kernel_sessions)/recovery_tmo"
for round in first second; do
	check "the $round such write on a session with a plain disk succeeds" write_during_reconnect
	check "the map has its path again" wait_until 10 has_active "$map" 1
done
intact check "the plain disk has survived" dd "if=/dev/$plain" of=/dev/null bs=4k count=1 iflag=direct
check "the next write succeeds" write
check "the status has no problem" wait_until 10 ctl status --check
check "a write succeeds if the session fails while no daemon runs" write_during_restart
check "the path returns" wait_until 10 has_active "$map" 1
umount "$work/plain"
