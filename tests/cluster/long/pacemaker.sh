#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests a Pacemaker cluster with a file system on a shared LUN. The node that has mounted it loses power,
# and the other node mounts it after fence_pathd has fenced the first. The cluster then recovers without
# an administrator from the fence of a running node, and from a restart of the array without APTPL.
# LUNs are added and removed as in docs/howto/cluster.md, which must stop no service on either node.
. "$(dirname "$0")/../lib.sh" "$@"

cluster_limit=1200
start_guest target 2 target
start_guest a 11 member 512
start_guest b 12 member 512
for name in target a b; do
	check "guest $name boots" guest_reply $name || exit
done
awaiting_b() { on a ctl pr status --json | jq '[.reservations[] | select(.type == "none")] | length'; }
check "node a starts and logs in" on a start_member a
check "the maps are renamed on node a" on a wait_until 60 eval 'named one data && named two other && named three last'
check "node a makes them cluster disks" on a pr join data other last
check "node a joins with the IDs from corosync" all_are a joined 2
equals "the reservations wait for the other node in corosync's list" "$(awaiting_b)" 3
check "node b starts and logs in" on b start_member b
check "node b takes its IDs from corosync" on b ctl node set --ids-from corosync
check "the maps are renamed on node b" on b wait_until 60 eval 'named one data && named two other && named three last'
check "node b joins" on b pr join data other last
check "node b uses both paths of all LUNs" all_are b joined 2
held_by "the target reports the registrations of both nodes" a:2 b:2
check "the wait for node b ends" wait_until 10 eval '[ "$(awaiting_b)" = 0 ]'
check "a file system is created on the map" on a mkfs.ext4 -q /dev/mapper/data

old_luns=$(on target lio_wwid one),$(on target lio_wwid two) last=$(on target lio_wwid three)
configure() {
	on a cibadmin --modify --allow-create --scope resources --xml-text '<resources>
		<primitive id="storage" class="stonith" type="fence_pathd">
			<instance_attributes id="storage-p">
				<nvpair id="storage-p1" name="pcmk_host_list" value="a b"/>
				<nvpair id="storage-p2" name="pcmk_reboot_action" value="off"/>
				<nvpair id="storage-p3" name="luns" value="'"$old_luns,$last"'"/>
			</instance_attributes>
			<meta_attributes id="storage-m"><nvpair id="storage-m1" name="provides" value="unfencing"/></meta_attributes>
		</primitive>
		<primitive id="data" class="ocf" provider="heartbeat" type="Filesystem">
			<instance_attributes id="data-p">
				<nvpair id="data-p1" name="device" value="/dev/mapper/data"/>
				<nvpair id="data-p2" name="directory" value="/srv"/>
				<nvpair id="data-p3" name="fstype" value="ext4"/>
			</instance_attributes>
		</primitive>
		<primitive id="dummy" class="ocf" provider="heartbeat" type="Dummy">
			<instance_attributes id="dummy-p"><nvpair id="dummy-p1" name="state" value="/run/dummy"/></instance_attributes>
		</primitive>
	</resources>' && on a cibadmin --modify --allow-create --scope constraints --xml-text '<constraints>
		<rsc_location id="first" rsc="data" node="a" score="100"/>
		<rsc_location id="second" rsc="dummy" node="b" score="100"/>
	</constraints>'
}
check "Pacemaker runs" on a wait_until 60 cibadmin --query
check "both nodes are online" on a wait_until 60 eval 'crm_mon -1 | grep -E "Online:.* a b "'
check "the fence device and file system resources are configured" configure || exit
check "node a mounts the file system" on a wait_until 60 mountpoint /srv || exit

# ---- changes of luns= ----

set_managed() { # NODE true|false
	local resource
	for resource in data dummy; do
		on "$1" crm_resource --resource $resource --meta --set-parameter is-managed --parameter-value "$2" || return
	done
}
unfences() { on "$1" stonith_admin --history '*' --verbose | grep -c '^unfencing of . successful'; } # NODE
has_unfences() { [ "$(unfences "$1")" -ge "$2" ]; }                                                   # NODE COUNT
# A stop of the resources would kill the process that is in /srv, and delete the dummy's file.
change_luns() { # CASE NODE WWIDS [LEAVING-NODE…]: NODE has mounted the file system
	local node user expected
	expected=$(($(unfences "$2") + ${#guest_pid[@]} - 1))
	user=$(on "$2" eval 'spawn user.log env -C /srv sleep 600; echo $spawned')
	check "$1: the dummy runs" on b eval 'wait_until 30 test -e /run/dummy && echo running >/run/dummy'
	check "$1: the services are unmanaged" set_managed "$2" false
	for node in "${@:4}"; do check "$1: node $node leaves the LUN" on "$node" pr leave "$last"; done
	check "$1: luns= is changed" on "$2" crm_resource --resource storage --set-parameter luns --parameter-value "$3"
	check "$1: each running node is unfenced" wait_until 30 has_unfences "$2" $expected
	check "$1: pr verify succeeds" on "$2" pr verify
	check "$1: the services are managed again" set_managed "$2" true
	check "$1: the cluster settles" on "$2" crm_resource --wait --timeout 90s
	check "$1: the file system has not stopped" on "$2" kill "$user"
	check "$1: the dummy has not stopped" on b test -s /run/dummy
	check "$1: the fence device runs" on "$2" eval 'crm_resource --locate -r storage | grep "is running"'
}
has_no_last_lun() { equals "$1: the LUN has no key" "$(on target holders)" "a:2 b:2,a:2 b:2,No SPC-3 Reservation holder"; } # CASE
change_luns remove a "$old_luns" a b
has_no_last_lun remove
change_luns add a "$old_luns,$last"
held_by "add: both nodes have joined the LUN" a:2 b:2
change_luns "remove again" a "$old_luns" a b
has_no_last_lun "remove again"

for name in a b; do on $name save_configuration; done
check "node a writes and syncs a file" on a eval 'echo "from a" >/srv/file && sync /srv/file'
kill_guest a
check "node b mounts the file system after node a loses power" on b wait_until 60 mountpoint /srv
change_luns "add without node a" b "$old_luns,$last"
on b save_configuration
held_by "node a is no longer registered" b:2
check "node b reads the file that node a wrote" on b grep "from a" /srv/file ||
	! on b mountpoint -q /srv || fatal "wrong data: the synced file is missing or differs"
check "Pacemaker records that node a was fenced" on b eval 'stonith_admin --history a --verbose | grep "^reboot of a successful"'

# ---- from here on, only Pacemaker and the watchdog act ----

declare -A numbers=([a]=11 [b]=12)
boot() { # NODE...
	local node
	for node; do start_guest "$node" "${numbers[$node]}" member 512; done
	for node; do
		check "node $node boots" guest_reply "$node" || exit
		check "node $node starts its services" on "$node" start_member "$node"
	done
}
obey_watchdog() { # CASE NODE...
	local node
	for node in "${@:2}"; do
		check "$1: the watchdog script fails on node $node" on "$node" wait_until 30 eval '! watchdog' || exit
		kill_guest "$node"
	done
	boot "${@:2}"
}
has_recovered() { # CASE
	local node
	check "$1: the file system returns to node a" on a wait_until 90 mountpoint /srv || exit
	check "$1: node a reads and writes it" on a eval 'grep "from a" /srv/file && date >>/srv/log && sync /srv/log'
	for node in a b; do
		check "$1: node $node is a member" all_are $node joined 2
		check "$1: the watchdog script spares node $node" on $node watchdog
	done
	check "$1: the fence device runs" on b wait_until 30 eval 'crm_resource --locate -r storage | grep "is running"'
}
boot a
has_recovered "power loss"
on a save_configuration

check "fence: Pacemaker fences the running node a" on b stonith_admin --fence a
check "fence: node b mounts the file system" on b wait_until 60 mountpoint /srv
obey_watchdog fence a
has_recovered fence

check "the array restarts and loses its keys" on target restart_target
obey_watchdog "keys lost" a b
has_recovered "keys lost"
kill_guest a
check "keys lost: the cluster can fail over again" on b wait_until 60 mountpoint /srv
held_by "keys lost: node a is fenced" b:2
equals "every synced write has survived" "$(on b eval 'wc -l </srv/log')" 3
end_guests
