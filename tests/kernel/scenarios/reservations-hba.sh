#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests a node whose iSCSI ports pathd does not log in, as with an offload HBA. LIO's loopback fabric provides
# them: with iSCSI names, it reports iSCSI TransportIDs.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
node_list=1=a

start_udev
lio_disk one 64
load_modules tcm_loop sd_mod
for k in 1 2; do
	tpg=$lio/loopback/iqn.2026-01.org.example:port$k/tpgt_$k
	mkdir -p "$tpg"
	echo iqn.2026-01.org.example:hba >"$tpg/nexus"
	mkdir "$tpg/lun/lun_0"
	ln -s "$lio/core/fileio_0/one" "$tpg/lun/lun_0/disk"
done
node_conf a 1 | grep -v ^transports >"$work/pathd.conf"
write_node_list "$work"
for event in "the first join" "a restart"; do
	start_pathd
	[ "$event" = "a restart" ] || join_disk one
	check "after $event, both paths are active" wait_until 30 find_map_of one 2 || exit
	check "after $event, the node has joined" wait_until 30 is_state joined
	check "after $event, the node writes" write 10
	end_pathd
done
