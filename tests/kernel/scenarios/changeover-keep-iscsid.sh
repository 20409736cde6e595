#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# `pathctl import --keep-iscsid` replaces only multipathd under verified I/O. The host is reverted from that state, and
# later imported completely. The WWID of tgt's LUN is not globally unique.
. "$(dirname "$0")/../lib.sh" "$@"
traffic_iops=4
needs multipathd iscsid tgtd
. "$kernel_lib/services.sh"

devices() { dmsetup info -c --noheadings -o name,uuid,minor; kernel_sessions; }
has_sessions() { # TRANSPORT: two of them are the paths of the only map
	json_matches 0 "[.sessions[].transport] == [\"$1\", \"$1\"]" ctl session list &&
		json_matches 0 '[.maps[].paths_usable] == [2]' ctl map list
}
daemons() { pgrep -xl 'iscsid|multipathd|pathd' | cut -d ' ' -f 2 | sort -u | xargs; }
login_lines() { grep -cE '^(adopt|\[login|\[portal)' /etc/pathd/conf.d/00-import.conf; }
recoveries() { grep -c 'operational after recovery' "$work/iscsid.log"; }
fail_path() { # DAEMON
	local before
	before=$(recoveries)
	fault reset on 1
	check "$1: iscsid recovers a failed session" wait_until 20 eval '[ "$(recoveries)" -gt $before ]'
	fault reset off 1
	check "$1: the map has both paths again" wait_until 30 has_active "$map" 2
}
import_with_foreign_map() { # OPTION…: pathd adopts the other map, and then the import must roll back
	local status
	dmsetup create foreign --table "0 8 multipath 0 0 1 1 round-robin 0 1 1 $loop 1"
	PATHD_CHANGEOVER_TIMEOUT=10 ctl import "$@"
	status=$?
	dmsetup remove --retry foreign
	return $status
}

network 2
start_udev
load_modules loop dm-round-robin ext4
truncate -s 64M /tmp/{one,foreign}.img
loop=$(losetup --find --show /tmp/foreign.img)
start_tgtd && tgt_target 1 "$iqn" && tgt_lun 1 1 /tmp/one.img one && tgt_open 1 || exit
start_originals <<<$'defaults {\nfind_multipaths yes\nuser_friendly_names yes\n}'
PEER=debian check "iscsid logs in" log_in 2
iscsiadm -m node -o update -n node.startup -v automatic
check "multipathd creates a map" wait_map 2 30 || exit
before=$(devices)
start_traffic 900 || exit

# ---- replace multipathd, and revert that ----

check "a dry run succeeds" ctl import --keep-iscsid --dry-run
equals "the dry run writes nothing" "$(ls /etc/pathd)" ""
refused "the import fails if pathd cannot adopt a map" "services were restored" 1 import_with_foreign_map --keep-iscsid
equals "the rollback restores multipathd and leaves no file" "$(daemons)$(find /etc/pathd -type f)" "iscsid multipathd"

check "import --keep-iscsid succeeds" ctl import --keep-iscsid || { cat "$work/check.out" >&2; log_on_failure; exit 1; }
equals "pathd replaces only multipathd" "$(daemons)" "iscsid pathd"
check "pathd has the map on the sessions of iscsid" wait_until 10 has_sessions tcp
equals "the map and the sessions are the same" "$(devices)" "$before"
check "the status is ok" wait_until 10 ctl status --check
fail_path pathd

printf '%s\n' 'overrides {' 'no_path_retry queue' '}' >>/etc/multipath.conf
check "import --edited succeeds" ctl import --edited /etc/multipath.conf
check "the edit applies" json_matches 0 '[.maps[].no_path] == ["queue"]' ctl map list
equals "the edit imports no login" "$(login_lines)" 0

check "import --revert succeeds" ctl import --revert || cat "$work/check.out" >&2
equals "multipathd replaces pathd" "$(daemons)" "iscsid multipathd"
equals "the revert keeps the map and the sessions" "$(devices)" "$before"
equals "no command has changed a unit of open-iscsi" "$(grep -v ' is-' "$work/systemctl.log" | grep iscsi)" ""
fail_path multipathd

# ---- replace multipathd, and then iscsid ----

refused "a first full import fails" "services were restored" 1 import_with_foreign_map
check "import --keep-iscsid succeeds after that rollback" ctl import --keep-iscsid
check "no login of the failed import remains" wait_until 10 has_sessions tcp
refused "a full import fails if pathd cannot adopt a map" "iscsid has its sessions again" 1 import_with_foreign_map
equals "that rollback restores iscsid, and keeps pathd" "$(daemons) $(login_lines)" "iscsid pathd 0"
check "the sessions belong to iscsid again" wait_until 10 has_sessions tcp
equals "pathd claims none of these sessions" "$(find /run/pathd/claimed -name 'session*')" ""
check "the full import succeeds" ctl import
check "pathd then owns the sessions" wait_until 10 has_sessions iscsi
equals "the automatic logins are persistent" "$(ctl persistent list --names | wc -l)" 2
equals "the full import keeps the map and the sessions" "$(devices)" "$before"
log_on_failure
stop_traffic "no I/O error, and all data is verified"
