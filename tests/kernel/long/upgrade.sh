#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the conversion of the reservation records of 0.4.0: replaces its daemon (build_previous in tests/lib/build.sh)
# with the current one, under I/O. One node is fenced on one of two cluster disks. One map translates SCSI-2
# reservations. Another has a WWID with punctuation, which pathd replaces in its UUID. Usage: upgrade.sh COMMIT
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

current_build=$scenario_build
scenario_build=$PATHD_TEST_BUILD/previous/$1
if [ ! -x "$scenario_build/pathd/pathd" ]; then
	echo "skip upgrade: $scenario_build is missing; tests/run builds it"
	exit
fi
text_wwid=1ACME_pool_vol1__db_
traffic_iops=10

node_conf() { # NAME ID [LINE]
	cat <<-CONF
	[initiator]
	name = iqn.2026-01.org.example:$1
	[reservation]
	${3:-}
	cluster-id = aabbccccbbaa
	node-id = $2
	[device "PATHD/*"]
	reservation = no
	[map $(lio_wwid face)]
	reservation = scsi2
	[map $text_wwid]
	policy = least-queue-depth
	CONF
}
dm_of() { compgen -G "/sys/block/$(disks_of "$1")/holders/dm-*"; } # PATH
has_uuid() { [ "$(<"$(dm_of "$1")/dm/uuid")" = "$2" ]; }           # PATH UUID
kernel_state() {
	cat /sys/block/dm-*/{dev,dm/name,dm/uuid} /sys/class/iscsi_session/session*/{targetname,state}
	echo /sys/class/iscsi_session/* /sys/block/dm-*/slaves/*
}
# Each I_T nexus includes its ISID. The test of a key is a REGISTER, which changes PRGENERATION.
target_state() { sed 's/ PRgen.*//' "$lio"/core/fileio_0/*/pr/res_pr_{registered_i_pts,type} | sort; }
disk_states() { pr status --json | jq -r '[.reservations[].state | select(. != "off")] | join(" ")'; }
both_are() { [ "$(disk_states)" = "$1 $1" ]; } # STATE
settings() { ctl map show "$1" --json | jq -c '.map | [.name, .policy, .no_path]'; } # MAP
write_text_lun() {
	until [ -e "$work/enough" ]; do
		dd if=/dev/urandom of="$work/block" bs=4k count=1 status=none &&
			dd if="$work/block" of="$text_device" bs=4k oflag=direct conv=notrunc,nocreat status=none &&
			dd if="$text_device" bs=4k count=1 iflag=direct status=none | cmp - "$work/block" || return
		nap 0.2
	done
	return 0 # not the status of nap
}

network 3
start_udev
lio_disk one 64
lio_disk two 8
lio_disk face 8
lio_target "$iqn" 2 one two face
start_t10_target 3 "$iqn-text" 'ACME    pool/vol1 (db)'

# ---- the earlier daemon ----

start_a 'use = yes'
attach
check "the earlier daemon creates a map with two paths" wait_until 20 find_map_of one 2 || exit
start_node b 2 'use = yes'
on b attach
for disk in one two; do join_disk $disk a b; done
exits "node a fences node b on one LUN" 0 pr fence 2 "$(lio_wwid two)"
check "node b notices the fence" on b wait_until 6 eval '[[ $(disk_states) = *fenced* ]]'
end_node b
check "node a takes a SCSI-2 reservation" ctl scsi "$(lio_wwid face)" reserve --force
check "it is translated into a persistent reservation" has_registrations a 2 face
ctl login "$iqn-text" --no-discovery --persistent --portal 10.0.3.2 >&2
check "the earlier daemon creates a map for the WWID with punctuation" wait_until 20 has_uuid 3 "mpath-$text_wwid" || exit
check "the map is renamed" ctl map rename "$text_wwid" db
check "its no-path policy is set" ctl map set db --no-path queue
text_device=/dev/$(basename "$(dm_of 3)")
settle
check "background I/O starts" start_traffic 600
write_text_lun &
writer=$!
kernel_before=$(kernel_state) target_before=$(target_state)
settings_before=$(settings db) failed=$(failures "$map")

# ---- the upgrade ----

end_pathd
sed -i '/^use = /d' "$work/pathd.conf" # only 0.4.0 has this option
scenario_build=$current_build
start_pathd
check "the new daemon reports both paths as registered" wait_until 20 has_registered 2
check "both LUNs are still cluster disks" wait_until 6 both_are joined
check "the holder can still write to the SCSI-2 map" write_to face
check "it adopts the renamed map" wait_until 20 has_usable db 1
check "I/O completes after the upgrade" io_completes
equals "the maps and sessions are the same" "$(kernel_state)" "$kernel_before"
equals "no path has failed" "$(active_paths "$map") $(failures "$map")" "2 $failed"
equals "the registrations are the same" "$(target_state)" "$target_before"
equals "the name and settings are kept" "$(settings db)" "$settings_before"
fault reset on 1
check "a session reconnects" wait_until 20 eval 'io_completes && has_active "$map" 2 && has_registered 2'
equals "it has the same ISID" "$(target_state)" "$target_before"
touch "$work/enough"
intact check "no I/O error on the renamed map" wait "$writer"
stop_traffic "no I/O error on the cluster disk"

# ---- the fenced node, which uses the engine, is upgraded ----

start_node b 2
check "node b logs in again and knows that it is fenced" on b wait_until 6 both_are fenced
equals "it has not registered again" "$(registrations b two)" 0
cannot_write "it does not use its remaining key" b one
refused "it refuses an unfence before a reboot" 'must reboot' 3 on b pr unfence
reboot_node b
check "after a reboot, it waits for an unfence" on b wait_until 6 both_are unregistered
cannot_write "it still does not use its remaining key" b one
refused "a join does not end the fence" 'no key|unfence' 4 on b pr join --all
check "it is unfenced" on b pr unfence
check "it registers on both LUNs" wait_until 20 eval 'has_registrations b 2 && has_registrations b 2 two'
end_node b

# ---- the map is created again, as after a reboot ----

settle
check "the session is logged out" ctl logout "$iqn-text"
end_pathd
equals "the SCSI-2 map is not stored as a cluster disk" \
	"$(sqlite3 "$pathd_state/pathd.db" 'SELECT wwid FROM cluster_disks' | sort)" "$({ lio_wwid one; lio_wwid two; } | sort)"
start_pathd
ctl login "$iqn-text" --no-discovery --portal 10.0.3.2 >&2
check "the map gets the same UUID" wait_until 20 has_uuid 3 "mpath-$text_wwid"
equals "it keeps its name and settings" "$(settings "$text_wwid")" "$settings_before"
check "dmsetup lists the tables" dmsetup table
