#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests `pathctl import` and `pathctl leave` on a host with two sessions to each portal and additional maps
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
check "iscsid and multipathd: log in" iscsiadm -m node -L all
check "a map with four paths" wait_map 4 30 || exit
load_modules tcm_loop
check "two ports of SAS" eval 'port 1 pair single && port 2 pair'
scsi_debug dev_size_mb=32 add_host=2 vpd_use_hostno=0 delay=0
check "and three maps more" wait_until 30 has_paths 1 2 2 4 || exit
start_traffic 1800 || not_ok "traffic" "$(tail -1 "$work/fio.log")"

# ---- a LUN whose WWID is not globally unique ----

refused "a map that pathd does not take is named, with the reason" "map mpath.: .*same-storage" 1 ctl import
check "multipathd has all paths again" wait_until 30 multipathd_checks 9
settle
equals "and udev hides no disk for pathd" "$(hidden_disks)" 0
check "nor will at the next boot" test ! -e /etc/pathd/known-maps

# ---- migrate to pathd and back ----

printf '%s\n' '[claim]' 'same-storage = scsi_debug' >/etc/pathd/pathd.conf
before=$(devices)
check "import" ctl import || { cat "$work/check.out" >&2; exit 1; }
usable() { [ "$(ctl map list --json | jq -r '[.maps[].paths_usable] | sort | join(" ")')" = "$*" ]; }
check "pathd has all maps with all paths" wait_until 30 usable 1 2 2 4
equals "they are the same devices under the same names" "$(devices)" "$before"
equals "without a login" "$(ctl session list --json | jq '[.sessions[].logins] | add')" 0
check "their disks are kept from others" wait_until 30 eval '[ "$(hidden_disks)" = 9 ]'

check "leave" ctl leave || { cat "$work/check.out" >&2; log_on_failure; exit 1; }
equals "the devices are the same again" "$(devices)" "$before"
check "with all paths" wait_until 10 has_paths 1 2 2 4
check "which multipathd checks" wait_until 10 multipathd_checks 9
equals "four sessions, all of them iscsid's" "$(cat /sys/class/iscsi_session/session*/creator | grep -vcx -- -1) $(kernel_sessions | wc -w)" "4 4"
settle
equals "udev hides no disk for pathd any more" "$(hidden_disks)" 0
check "nor will at the next boot" test ! -e /etc/pathd/known-maps
log_on_failure
stop_traffic "no I/O error there and back"
