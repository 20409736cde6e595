#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# tgtd derives its default WWID from the target ID, so a new volume can have the WWID of a deleted one.
# Callers must find its map by that WWID. The removed volumes must leave no files.
. "$(dirname "$0")/../lib.sh" "$@"

PATH=$scenario_build/tools:$PATH
leftovers() { find /run/pathd/claimed /etc/iscsi/nodes /sys/class/iscsi_session -mindepth 1 2>/dev/null; }

network 2
start_udev
check "tgtd starts" start_tgtd
start_pathd - < <(cat "$(dirname "$0")"/../../../packaging/{00-compat,compat}.conf)
for volume in 1 2; do
	target=$iqn-$volume
	truncate -s 16M /tmp/$volume.img
	tgt_target 1 "$target" && tgt_lun 1 1 /tmp/$volume.img && tgt_open 1 || exit
	for k in 1 2; do
		check "volume $volume: login $k succeeds" log_in_node "$target" 10.0.$k.2
	done
	check "volume $volume: a map is created" wait_map 2 60 || exit
	settle
	wwid=$(/lib/udev/scsi_id -g -u "/dev/$(disks_of 1)")
	check "volume $volume: the map is found by its WWID" test -b "/dev/disk/by-id/dm-uuid-mpath-$wwid"
	check "volume $volume: multipath -f WWID removes it" eval 'multipath -f "$wwid" && ! dmsetup info "$map"'
	check "volume $volume: logout succeeds" iscsiadm -m node -T "$target" --logout
	check "volume $volume: the node records are deleted" iscsiadm -m node -T "$target" -o delete
	check "volume $volume: the target is deleted" wait_until 20 tgt --op delete --mode target --tid 1
done
check "no file is left" wait_until 10 eval '! leftovers | grep .'
