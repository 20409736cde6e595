#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Follows "The smallest first step" of docs/howto/open-iscsi.md under verified I/O: pathd replaces only multipathd.
# The host is then imported completely. The WWID of tgt's LUN is not globally unique.
. "$(dirname "$0")/../lib.sh" "$@"
traffic_iops=4
needs multipathd iscsid tgtd
. "$kernel_lib/services.sh"

devices() { dmsetup info -c --noheadings -o name,uuid,minor; }
has_sessions() { # TRANSPORT: two of them are the paths of the only map
	json_matches 0 "[.sessions[].transport] == [\"$1\", \"$1\"]" ctl session list &&
		json_matches 0 '[.maps[].paths_usable] == [2]' ctl map list
}

network 2
start_udev
truncate -s 64M /tmp/one.img
start_tgtd && tgt_target 1 "$iqn" && tgt_lun 1 1 /tmp/one.img one && tgt_open 1 || exit
start_originals <<<$'defaults {\nfind_multipaths yes\nuser_friendly_names yes\n}'
PEER=debian check "iscsid logs in" log_in 2
check "multipathd creates a map" wait_map 2 30 || exit
before=$(devices)
start_traffic 900 || exit

check "import --files-only succeeds" ctl import --files-only
sed -i -e '/^adopt = all/d' -e '/^\[\(login\|portal\) /,/^$/d' /etc/pathd/conf.d/00-import.conf
systemctl mask --now multipathd.socket multipathd.service
systemctl start pathd.service
check "pathd adopts the map on the sessions of iscsid" wait_until 10 has_sessions tcp
equals "the map keeps its name, UUID and device number" "$(devices)" "$before"
check "the status is ok" wait_until 10 ctl status --check
fault reset on 1
check "iscsid recovers a failed session" wait_until 10 grep 'operational after recovery' "$work/iscsid.log"
check "pathd reinstates its path" wait_until 10 has_active "$map" 2

check "the complete import succeeds later" ctl import
check "pathd then owns the sessions" wait_until 10 has_sessions iscsi
equals "the map is still the same" "$(devices)" "$before"
log_on_failure
stop_traffic "no I/O error, and all data is verified"
