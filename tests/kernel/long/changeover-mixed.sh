#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests `pathctl import` and `pathctl import --revert` on a host with two sessions to each portal and additional maps
# on another transport, one of them with a single path.
export PATHD_KERNEL_SECONDS=${PATHD_KERNEL_SECONDS:-3600}
. "$(dirname "$0")/../lib.sh" "$@"
traffic_iops=10
needs multipathd iscsid
. "$kernel_lib/services.sh"

port() { # NUMBER DISK…: creates a SAS port, emulated by LIO
	local tpg=$lio/loopback/naa.600140500000000$1/tpgt_1 lun=0 disk
	mkdir -p "$tpg" && echo "naa.600140500000001$1" >"$tpg/nexus" || return
	for disk in "${@:2}"; do
		mkdir "$tpg/lun/lun_$lun" && ln -s "$lio/core/fileio_0/$disk" "$tpg/lun/lun_$((lun++))/disk" || return
	done
}
has_paths() { # N…: the path counts of the maps, in ascending order
	local name
	[ "$(dmsetup ls --target multipath | while read -r name _; do active_paths "$name"; done | sort | xargs)" = "$*" ]
}
devices() { dmsetup info -c --noheadings -o name,uuid,minor | sort; }
multipathd_checks() { [ "$(multipathd show paths raw format '%m %t %T' | grep -c '^mpath. active ready')" = "$1" ]; } # N paths
hidden_disks() { grep -l PATHD_PATH=1 /run/udev/data/b8:* | wc -l; }

network 2
start_udev
rm -f /etc/udev/rules.d/*{multipath,mpath,iscsi}*.rules # enable the udev rules of both initiators
udevadm control --reload
for name in far pair single; do
	lio_disk $name 64
done
lio_target "$iqn" 2 far
PEER=debian
start_iscsid
start_multipathd - <<CONF
defaults {
	find_multipaths no
	user_friendly_names yes
}
CONF
iscsiadm -m discovery -t st -p 10.0.1.2 >/dev/null
iscsiadm -m node -o update -n node.session.nr_sessions -v 2 -n node.startup -v automatic
check "iscsid logs in" iscsiadm -m node -L all
check "multipathd creates a map with four paths" wait_map 4 30 || exit
load_modules tcm_loop
check "two SAS ports are created" eval 'port 1 pair single && port 2 pair'
scsi_debug dev_size_mb=32 add_host=2 vpd_use_hostno=0 delay=0
check "multipathd creates three more maps" wait_until 30 has_paths 1 2 2 4 || exit
start_traffic 1800 || not_ok "background I/O starts" "$(tail -1 "$work/fio.log")"

# ---- a LUN whose WWID is not globally unique ----

refused "import fails and reports the map that it cannot adopt, with the reason" "map mpath.: .*same-array" 1 ctl import
check "multipathd has all paths after the failed import" wait_until 30 multipathd_checks 9
# A restarted iscsid logs in again, one session after the other. The next import must not interrupt that.
check "iscsid has all sessions after the failed import" wait_until 30 \
	eval '[ "$(grep -c "operational after recovery" "$work/iscsid.log")" -ge 4 ]'
settle
equals "no disk is marked as a pathd path after the failed import" "$(hidden_disks)" 0
check "no known-maps file is left for the next boot" test ! -e /etc/pathd/known-maps

# ---- migrate to pathd and back ----

printf '%s\n' '[claim]' 'same-array = scsi_debug' >/etc/pathd/pathd.conf
before=$(devices)
check "import succeeds" ctl import || { cat "$work/check.out" >&2; exit 1; }
usable() { [ "$(ctl map list --json | jq -r '[.maps[].paths_usable] | sort | join(" ")')" = "$*" ]; }
check "pathd has all maps with all paths after the import" wait_until 30 usable 1 2 2 4
equals "the import preserves map names, UUIDs and device numbers" "$(devices)" "$before"
equals "the import needs no new login" "$(ctl session list --json | jq '[.sessions[].logins] | add')" 0
check "udev marks all disks as pathd paths" wait_until 30 eval '[ "$(hidden_disks)" = 9 ]'

check "import --revert succeeds" ctl import --revert || { cat "$work/check.out" >&2; log_on_failure; exit 1; }
equals "the revert preserves map names, UUIDs and device numbers" "$(devices)" "$before"
check "all paths are active after the revert" wait_until 10 has_paths 1 2 2 4
check "multipathd monitors all paths after the revert" wait_until 10 multipathd_checks 9
equals "all four sessions belong to iscsid after the revert" "$(cat /sys/class/iscsi_session/session*/creator | grep -vcx -- -1) $(kernel_sessions | wc -w)" "4 4"
settle
equals "no disk is marked as a pathd path after the revert" "$(hidden_disks)" 0
check "no known-maps file is left for the next boot" test ! -e /etc/pathd/known-maps
log_on_failure
stop_traffic "no I/O error during the import and the revert"
