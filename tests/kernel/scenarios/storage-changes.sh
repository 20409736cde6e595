#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A map that is in use follows its tgt LUN through growth, new target numbers, a new WWID and a new address.
. "$(dirname "$0")/../lib.sh" "$@"

serve() { start_tgtd && tgt_target "$1" "$iqn" && tgt_lun "$1" 1 /tmp/disk.img "$2" && tgt_open "$1"; } # TID SERIAL
restart_target() { end_tgtd; wait_until 30 has_active "$map" 0 && serve "$@"; } # TID SERIAL
has_size() { [ "$(blockdev --getsize64 "/dev/mapper/$map")" = $(($1 << 20)) ]; } # MIB
is_read_only() { [ "$(blockdev --getro "/dev/mapper/$map")" = "$1" ]; }
protect() { tgt --op update --mode logicalunit --tid 1 --lun 1 --params "readonly=$1"; } # 0|1
has_no_paths() { [ "$(ctl path list --json | jq '.paths | length')" = 0 ]; }
has_other_map() { other=$(maps | grep -vx "$map") && has_active "$other" 1; }
transfer_limits() { # of the map and its disks
	local device
	device=/sys/block/$(basename "$(realpath "/dev/mapper/$map")")
	cat "$device"/{.,slaves/*}/queue/max_sectors_kb | xargs
}

network 2
start_udev
truncate -s 64M /tmp/disk.img
echo "10.0.1.2 nas.example.org" >>/etc/hosts
check "tgtd starts" serve 1 volume-1
start_pathd - <<CONF
[map]
verify-interval = 1s
no-path = queue
marginal-failures = 0
max-transfer = 128KiB
CONF
check "login succeeds" eval 'ctl portal add nas.example.org && ctl login "$iqn" --persistent'
check "a map is created" wait_map 1 30 || exit
settle
equals "max-transfer applies to a new map and its disk" "$(transfer_limits)" "128 128"
check "max-transfer is lowered" eval 'sed -i "s/^max-transfer.*/max-transfer = 64KiB/" "$work/pathd.conf" && ctl reload'

protect 1
check "write-protected: the map is read-only" wait_until 30 is_read_only 1
protect 0
check "unprotected: the map is writable" wait_until 30 is_read_only 0
check "unprotected: a write succeeds" wait_until 30 dd if=/dev/zero of="/dev/mapper/$map" bs=4k count=1 oflag=direct

check "background I/O starts" start_traffic 600
check "renumbered: tgtd restarts" restart_target 2 volume-1
check "renumbered: the path returns" wait_until 60 has_active "$map" 1

end_tgtd # tgt does not delete a LUN that has outstanding commands
check "grown: tgtd restarts without the LUN" eval 'start_tgtd && tgt_target 2 "$iqn" && tgt_open 2'
check "grown: the path is removed" wait_until 60 has_no_paths
truncate -s 96M /tmp/disk.img
check "grown: tgtd restarts" restart_target 2 volume-1
check "grown: the map has the new size" wait_until 60 has_size 96
equals "grown: the new disk has the transfer limit of the map" "$(transfer_limits)" "128 128"
check "grown: I/O continues" io_completes

check "new WWID: tgtd restarts" restart_target 2 volume-2
check "new WWID: the LUN gets a separate map" wait_until 60 has_other_map
settle
check "new WWID: map accept succeeds" ctl map accept "$map" "$(map_field "$other" wwid)"
check "new WWID: the path returns" wait_until 60 has_active "$map" 1
equals "new WWID: the disk of the separate map gets the limit of the old map" "$(transfer_limits)" "128 128"
end_pathd
start_pathd
check "new WWID: a restarted pathd adopts the map" wait_until 60 has_usable "$map" 1
equals "new WWID: there is no other map" "$(maps)" "$map"

hosts=$(sed 's/^10.0.1.2 nas/10.0.2.2 nas/' /etc/hosts) && echo "$hosts" >/etc/hosts
fault refuse on 1
check "moved: the old portal is replaced" wait_until 120 has_event target-portal-replaced
check "moved: I/O continues" io_completes
check "moved: only the new session remains" wait_until 60 eval '[ "$(session_states)" = LOGGED_IN ]'
stop_traffic "no I/O error"
