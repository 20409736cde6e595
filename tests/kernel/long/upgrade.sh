#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Replaces the daemon of an earlier commit (build_previous in tests/lib/build.sh) with the current one, under
# I/O. One LUN is the arbiter of a cluster with a fenced node. The other has a WWID with punctuation, which
# pathd replaces in the UUID of its map. Usage: upgrade.sh COMMIT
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

# Both daemons read the same file, so it has the syntax of the earlier one.
node_conf() { # NAME ID
	cat <<-CONF
	[initiator]
	name = iqn.2026-01.org.example:$1
	[reservation]
	use = yes
	cluster-id = aabbccccbbaa
	node-id = $2
	arbiter = $(lio_wwid one)
	[device "PATHD/*"]
	reservation = no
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
# PRGENERATION changes with every registration, and each I_T nexus includes its ISID.
target_state() { generation; sort "$lio/core/fileio_0/one/pr/res_pr_registered_i_pts"; }
fences() { pr fences | jq -c '[.fences[] | [.map, .victim, .state, .requested_by, .result, .before.generation]]'; }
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
lio_disk two 8 # a cluster disk that the configuration does not name
lio_target "$iqn" 2 one two
start_t10_target 3 "$iqn-text" 'ACME    pool/vol1 (db)'

# ---- the earlier daemon ----

start_a
attach
check "the earlier daemon creates a map with two paths" wait_until 20 find_map_of one 2 || exit
check "the second LUN becomes a cluster disk" wait_until 20 pr join "$(lio_wwid two)"
start_node b 2
on b attach
check "node b joins" wait_until 20 has_registrations b 2
exits "node a fences node b" 0 pr fence 2 --all
end_node b
ctl login "$iqn-text" --no-discovery --persistent --portal 10.0.3.2 >&2
check "the earlier daemon creates a map for the WWID with punctuation" wait_until 20 has_uuid 3 "mpath-$text_wwid" || exit
check "the map is renamed" ctl map rename "$text_wwid" db
check "its no-path policy is set" ctl map set db --no-path queue
text_device=/dev/$(basename "$(dm_of 3)")
settle
check "background I/O starts" start_traffic 600
write_text_lun &
writer=$!
kernel_before=$(kernel_state) target_before=$(target_state) fences_before=$(fences)
settings_before=$(settings db) failed=$(failures "$map")
check "the fence is recorded" grep -q '"done"' <<<"$fences_before"

# ---- the upgrade ----

check "the new daemon accepts the configuration and the database" \
	"$current_build/pathd/pathd" --check-config --config "$work/pathd.conf" --state-dir "$pathd_state"
end_pathd
scenario_build=$current_build
start_pathd
check "the new daemon reports both paths as registered" wait_until 20 has_registered 2
joined_luns() { pr status --json | jq '[.reservations[] | select(.state == "joined")] | length'; }
check "both LUNs are still cluster disks" wait_until 20 eval '[ "$(joined_luns)" = 2 ]'
check "it adopts the renamed map" wait_until 20 has_usable db 1
check "I/O completes after the upgrade" io_completes
equals "the maps and sessions are the same" "$(kernel_state)" "$kernel_before"
equals "no path has failed" "$(active_paths "$map") $(failures "$map")" "2 $failed"
equals "the registrations are the same" "$(target_state)" "$target_before"
equals "the fence record is kept" "$(fences)" "$fences_before"
equals "the name and settings are kept" "$(settings db)" "$settings_before"
fault reset on 1
check "a session reconnects" wait_until 20 eval 'io_completes && has_active "$map" 2 && has_registered 2'
equals "it has the same ISID" "$(target_state | tail -n +2)" "$(tail -n +2 <<<"$target_before")"
touch "$work/enough"
intact check "no I/O error on the renamed map" wait "$writer"
stop_traffic "no I/O error on the arbiter"

# ---- the fenced node, which uses the engine, is upgraded ----

start_node b 2
check "node b logs in again and knows that it is fenced" on b wait_until 20 eval \
	'pr status --json | jq -e "[.reservations[].state] == [\"fenced\", \"fenced\"]"'
equals "it has not registered" "$(registrations b) $(registrations b two)" "0 0"
fails_with "it refuses an unfence before a reboot" fenced-map-in-use on b pr unfence --all
end_node b
boot_node b
check "it is unfenced after a reboot" on b wait_until 20 pr unfence --all
check "it registers on both LUNs" wait_until 20 eval 'has_registrations b 2 && has_registrations b 2 two'
end_node b

# ---- the map is created again, as after a reboot ----

settle
check "the session is logged out" ctl logout "$iqn-text"
end_pathd
start_pathd
ctl login "$iqn-text" --no-discovery --portal 10.0.3.2 >&2
check "the map gets the same UUID" wait_until 20 has_uuid 3 "mpath-$text_wwid"
equals "it keeps its name and settings" "$(settings "$text_wwid")" "$settings_before"
check "dmsetup lists the tables" dmsetup table
