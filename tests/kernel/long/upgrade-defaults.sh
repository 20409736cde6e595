#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Upgrades a host with default settings, three maps with mutual CHAP and a plain disk from the previous release
# (build_previous in tests/lib/build.sh), under I/O. Then downgrades it, and upgrades it again while a portal is down.
# Usage: upgrade-defaults.sh COMMIT
. "$(dirname "$0")/../lib.sh" "$@"

new=$scenario_build old=$PATHD_TEST_BUILD/previous/$1
if [ ! -x "$old/pathd/pathd" ]; then
	echo "skip upgrade-defaults: $old is missing; tests/run builds it"
	exit
fi
traffic_iops=6
pathd_options=()

from() { local scenario_build=$1 && "${@:2}"; } # BUILD COMMAND…: uses the programs of that build
run_pathd() { "$scenario_build/pathd/pathd" --config "$work/pathd.conf" --state-dir "$pathd_state" "$@"; }
switch_to() { end_pathd && scenario_build=$1 && start_pathd; } # BUILD
has_paths() { [ "$(ctl map list --json | jq -c '[.maps[].paths_usable]')" = "[$1,$1,$1]" ]; } # N
is_healthy() { wait_until 6 ctl status --check || ctl status; }
kernel_state() {
	cat /sys/block/dm-*/{dev,dm/name,dm/uuid}
	echo /sys/class/iscsi_session/* /sys/block/dm-*/slaves/* /sys/block/sd*
}
connections() { in_target ss -Htn state established | awk '{ print $3, $4 }' | sort; }
settings() {
	ctl node show --json | jq -c .name
	ctl session list --json | jq -c '[.sessions[] | [.id, .target, .portal, .isid, .persistent]] | sort'
	ctl map list --json | jq -c '[.maps[] | [.name, .alias, .wwid, .policy, .failback]] | sort'
	ctl path list --json | jq -c '[.paths[] | [.name, .map, .device, .role, .preferred, .weight]] | sort'
	ctl portal list --names
	ctl persistent list --json | jq -c '[.records[] | [.target, .portal, .auth]] | sort'
	ctl require list --names
}
# The method of an adopted session is "unknown" until its next login.
first_auth() { ctl session list --json | jq -r ".sessions[] | select(.target == \"$iqn\" and .portal == \"10.0.1.2:3260\").auth"; }
groups_in_use() { ctl path list --json | jq -c '[.paths[] | select(.in_use) | .name] | sort'; }
incidents() { ctl history --json | jq -c '[.incidents[] | [.id, .start_us, .end_us != null, .kind, .object]] | sort'; }
has_incidents() { [ "$(incidents | jq -c 'map(.[2])')" = "$1" ]; } # LIST: whether each has ended
write_and_compare() { # DEVICE
	local block=$work/block-${1##*/}
	until [ -e "$work/enough" ]; do
		dd if=/dev/urandom bs=4k count=1 status=none | tee "$block" |
			dd of="$1" bs=4k iflag=fullblock oflag=direct conv=notrunc,nocreat status=none &&
			dd if="$1" bs=4k count=1 iflag=direct status=none | cmp - "$block" || return
		nap 1
	done
	return 0 # not the status of nap
}
failing_commands() {
	local command
	for command in status 'status --check' history stats 'events --past' 'top --count 1' 'portal list' 'target list' \
		'session list' 'session show 1' 'persistent list' 'lun list' 'map list' 'map show db' 'path list' 'policy list' \
		'require list' 'node show' 'pr status' 'pr verify --quick --all' 'rescan --all' reload \
		'map set db --no-path queue' 'policy set logs weighted-paths --weight 1:2=20,2:2=10'; do
		# shellcheck disable=SC2086 # a list of words
		ctl $command >&2 || echo "$command"
	done
}

network 2
start_udev
load_modules ext4
for disk in one:64 two:8 three:8 face:16; do lio_disk "${disk%:*}" "${disk#*:}"; done
lio_target "$iqn-plain" 1 face
lio_target "$iqn" 2 one two three
for k in 1 2; do lio_chap $k host host-secret-12 array array-secret-12; done

# ---- the old version ----

scenario_build=$old
cat "$old-source/packaging/pathd.conf" - >"$work/pathd.conf" <<-CONF
[map $(lio_wwid face)]
use = no
CONF
start_pathd
for side in host array; do install -m 600 <(echo $side-secret-12) "$work/$side.secret"; done
check "the old version logs in" log_in 2 --persistent --user host --secret-file "$work/host.secret" \
	--target-user array --target-secret-file "$work/array.secret"
rm "$work"/*.secret
check "it creates three maps" wait_until 6 has_paths 2 || exit
check "it logs in to the target of the plain disk" ctl login "$iqn-plain" --persistent
find_plain() { plain=/dev/$(ctl path list --json | jq -r '.paths[] | select(.map == "") | .device') && [ -b "$plain" ]; }
check "the plain disk appears" wait_until 6 find_plain || exit
map=db
configure() {
	ctl map rename "$(lio_wwid one)" db && ctl map set db --no-path queue && ctl require add db &&
		ctl map rename "$(lio_wwid two)" home && ctl policy set home failover --preferred 2:1 &&
		ctl map rename "$(lio_wwid three)" logs && ctl policy set logs weighted-paths --weight 1:2=20,2:2=10
}
check "the maps get names and policies" configure || exit
settle
mkdir "$work/plain"
check "the plain disk is mounted" eval 'mkfs.ext4 -qF "$plain" && mount "$plain" "$work/plain"' || exit
dd if=/dev/zero of="$work/plain/file" bs=4k count=1 conv=fsync status=none
check "background I/O starts" start_traffic 900
writers=()
for file in /dev/mapper/home /dev/mapper/logs "$work/plain/file"; do
	write_and_compare "$file" &
	writers+=($!)
done
fault refuse on 2
check "the old version records an outage" wait_until 6 has_incidents '[false]'
fault refuse off 2
check "the outage ends" wait_until 6 eval 'has_paths 2 && has_incidents "[true]"'
check "the status is ok" is_healthy
equals "the new pathctl works with the old daemon" "$(from "$new" failing_commands)" ""
kernel_before=$(kernel_state) connections_before=$(connections) settings_before=$(settings)
incidents_before=$(incidents) groups_before=$(groups_in_use)

# ---- the upgrade ----

check "the new version accepts the old configuration" from "$new" run_pathd --check-config --plane kernel
end_pathd
cp "$pathd_state/pathd.db.copy" "$work/saved.db"
scenario_build=$new
start_pathd
check "the new version adopts all paths" wait_until 6 has_paths 2
check "I/O completes" io_completes
check "the status is ok" is_healthy
equals "the maps, sessions and disks are the same" "$(kernel_state)" "$kernel_before"
equals "the TCP connections are the same" "$(connections)" "$connections_before"
equals "the settings are the same" "$(settings)" "$settings_before"
equals "I/O uses the same paths" "$(groups_in_use)" "$groups_before"
equals "the history is the same" "$(incidents)" "$incidents_before"
equals "no path has failed" "$(event_count path-failed)" 0
equals "the old pathctl works with the new daemon" "$(from "$old" failing_commands)" ""

# ---- the downgrade that docs/howto/install.md describes ----

end_pathd
scenario_build=$old
cp "$work/saved.db" "$pathd_state/pathd.db.copy"
check "the old version restores the saved backup" run_pathd --restore-state
start_pathd
check "the old version adopts all paths" wait_until 6 has_paths 2
check "the status is ok" is_healthy
equals "the TCP connections are still the same" "$(connections)" "$connections_before"
equals "the settings are still the same" "$(settings)" "$settings_before"

# ---- an upgrade during an outage, which stalls the plain disk ----

fault refuse on 1
check "the old version reports the outage" wait_until 6 eval 'has_paths 1 && has_incidents "[true,false]"'
fault refuse off 1
check "the old version logs in with the restored secrets" wait_until 6 eval 'has_paths 2 && has_incidents "[true,true]"'
equals "that login of the old version uses mutual CHAP" "$(first_auth)" mutual_chap
fault refuse on 1
check "it reopens the incident when the outage recurs" wait_until 6 eval 'has_paths 1 && has_incidents "[true,false]"'
incidents_before=$(incidents)
switch_to "$new"
check "I/O completes on the other path" io_completes
check "the new version reports the outage" wait_until 6 eval '! ctl status --check'
fault refuse off 1
check "the new version logs in with the old secrets" wait_until 6 has_paths 2
equals "that login of the new version uses mutual CHAP" "$(first_auth)" mutual_chap
check "the status is ok" is_healthy
check "the incident ends" wait_until 6 has_incidents '[true,true]'
equals "it is the one that the old version has opened" "$(incidents)" "${incidents_before/false/true}"
equals "the maps, sessions and disks are still the same" "$(kernel_state)" "$kernel_before"
equals "the settings have survived all steps" "$(settings)" "$settings_before"

touch "$work/enough"
for writer in "${writers[@]}"; do
	intact check "a writer on the other maps or the plain disk has had no error" wait "$writer"
done
stop_traffic "no I/O error on the first map"
check "the plain disk is unmounted" umount "$work/plain"
