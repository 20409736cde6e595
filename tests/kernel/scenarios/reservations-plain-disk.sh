#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Node a has only one Fibre Channel path to a cluster disk of node b, and so no map. LIO's loopback fabric provides
# the ports.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
arbiter=quorum

agent() { "$scenario_build/tools/fence_pathd" --socket="$pathd_run/pathd.sock" --nodes=/run/nodes --action="$1" --plug=b; }
add_port() { # NUMBER DISK…
	local tpg=$lio/loopback/fc.500140500000000$1/tpgt_$1 lun=0 disk
	mkdir -p "$tpg"
	echo "fc.500140510000000$1" >"$tpg/nexus"
	for disk in "${@:2}"; do
		mkdir "$tpg/lun/lun_$lun"
		ln -s "$lio/core/fileio_0/$disk" "$tpg/lun/lun_$lun/disk"
		lun=$((lun + 1))
	done
}

network 2
start_udev
lio_disk quorum 64
lio_disk one 64
lio_target "$iqn" 2 quorum one
load_modules tcm_loop sd_mod
add_port 1 quorum one
add_port 2 quorum
printf '1 a\n2 b\n' >/run/nodes
node_conf a 1 | grep -v ^transports >"$work/pathd.conf"
start_pathd
check "node a has a map for the arbiter" wait_until 30 find_map_of quorum 2 || exit
start_node b 2
on b attach
check "node b joins the arbiter" wait_until 30 has_registrations b 2 quorum
check "monitor ignores a plain disk without keys" wait_until 10 agent monitor
on b join_disk one
check "node b reserves it without waiting for node a" on b pr reserve "$(lio_wwid one)" --force

kill -STOP "$pid_b"
refused "monitor names the plain disk" "$(lio_wwid one).*has no map" 1 agent monitor
refused "the fence fails" "$(lio_wwid one).*has no map" 1 agent off
check "it has removed the key from the arbiter" has_registrations b 0 quorum
refused "the status of node b is not OFF" "has no map" 1 agent status

disk=$(ctl path list --json | jq -r '.paths[] | select(.lun == 1) | .device')
spawn user.log sh -c 'exec sleep 600 3<>"$0"' "/dev/$disk"
user=$spawned
printf '%s\n' '[claim]' 'include = */*' "include = wwid:$(lio_wwid one)" >>"$work/pathd.conf"
check "node a follows the advice" ctl reload
check "the status names the user of the plain disk" wait_until 20 eval 'ctl status | grep "may have been fenced.*$disk"'
check "that user gets no key" has_registrations a 0
kill "$user"
check "the disk gets a map" wait_until 5 find_map_of one 1
check "the fence succeeds" agent off
check "node b has no key" has_registrations b 0
kill -CONT "$pid_b"
end_node b
