#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# tgt restarts with other target numbers, and recreates a LUN with a larger size or a new WWID, while a client is writing.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd tgtadm fio jq

add_target() { tgt_closed "$1" "$2" && tgt_lun "$1" 1 "$3" "" "${4:-}" && tgt_open "$1"; } # TID IQN FILE [SERIAL]
# pathd must not see the LUN before its serial number is set.
recreate_lun() { # TID SERIAL
	local status
	kill -STOP "$pathd_pid"
	tgt_lun "$1" 1 "$work/disk" "" "$2"
	status=$?
	kill -CONT "$pathd_pid"
	return $status
}
refusals() { [ "$(ctl status --json | jq '[.problems[] | select(.hint | test("map accept")) | .sessions[]] | length')" -ge 2 ]; }
has_no_paths() { [ "$(ctl path list --json | jq '.paths | length')" = 0 ]; }

truncate -s 128M "$work/disk" "$work/other"
start_tgtd 2 && add_target 1 "$iqn" "$work/disk" volume-1 || exit 1
start_pathd - <<CONF
[map]
no-path = queue
marginal-failures = 0
CONF
check "login creates a map" attach "${tgt_ports[@]}"
start_traffic 600 || exit 1

end_spawned "$tgtd_pid" KILL
check "renumbered: the paths fail" wait_until 30 has_usable "$map" 0
start_tgtd 2 restart && add_target 1 "$iqn-archive" "$work/other" && add_target 2 "$iqn" "$work/disk" volume-1 || exit 1
check "renumbered: both paths return" wait_until 30 has_usable "$map" 2
equals "renumbered: one event reports the new designator" "$(event_count lun-identity-accepted)" 1
check "renumbered: I/O continues" io_completes

tgt_delete_lun 2 1 || exit 1
check "grown: the paths are removed" wait_until 30 has_no_paths
truncate -s 192M "$work/disk"
recreate_lun 2 volume-1 || exit 1
check "grown: both paths return" wait_until 60 has_usable "$map" 2
equals "grown: the map has the new size" "$(map_field "$map" size_bytes)" $((192 << 20))
check "grown: I/O continues" io_completes

tgt_delete_lun 2 1 || exit 1
check "new WWID: the paths are removed" wait_until 30 has_no_paths
recreate_lun 2 volume-2 || exit 1
has_two_maps() { [ "$(maps | wc -l)" = 2 ]; }
check "new WWID: the LUN gets a separate map" wait_until 60 has_two_maps
other=$(maps | grep -vx "$map")
check "new WWID: that map has both paths" wait_until 60 has_usable "$other" 2
check "new WWID: map accept fails without the WWID" eval '! ctl map accept "$map"'
equals "new WWID: the old map has no path" "$(usable_paths "$map")" 0
wwid=$(map_field "$other" wwid)
check "new WWID: map accept succeeds" ctl map accept "$map" "$wwid"
check "new WWID: both paths return" wait_until 30 has_usable "$map" 2
check "new WWID: I/O continues" io_completes

end_spawned "$tgtd_pid" KILL
start_tgtd 2 restart && tgt_closed 2 "$iqn" && tgt_lun 2 5 "$work/disk" "" volume-2 && tgt_open 2 || exit 1
check "moved: both paths are refused" wait_until 60 refusals
check "moved: map accept fails without the WWID" eval '! ctl map accept "$map"'
check "moved: map accept succeeds" ctl map accept "$map" "$wwid"
check "moved: both paths return" wait_until 30 has_usable "$map" 2
check "moved: I/O continues" io_completes

stop_traffic "no I/O error"
intact check "the other target's LUN has received no writes" cmp -n $((128 << 20)) "$work/other" /dev/zero

# ---- with tgt's default identity, a larger LUN may be another volume ----

ctl logout --all >/dev/null
restart_with() { # FILE
	end_spawned "$tgtd_pid" KILL
	start_tgtd 2 restart && add_target 3 "$iqn-default" "$1"
}
truncate -s 192M "$work/larger"
restart_with "$work/other" || exit 1
check "default identity: login creates a map" eval 'attach_target=$iqn-default attach "${tgt_ports[@]}"'
start_traffic 600 || exit 1
restart_with "$work/larger" || exit 1
check "default identity: both paths to the larger LUN are refused" wait_until 60 refusals
equals "default identity: the map has no path" "$(usable_paths "$map")" 0
intact check "default identity: the larger LUN has received no writes" cmp -n $((192 << 20)) "$work/larger" /dev/zero
dd if="$work/other" of="$work/larger" bs=1M conv=notrunc status=none
check "default identity: map accept succeeds" ctl map accept "$map"
check "default identity: both paths return" wait_until 30 has_usable "$map" 2
equals "default identity: the map has the new size" "$(map_field "$map" size_bytes)" $((192 << 20))

end_spawned "$tgtd_pid" KILL
start_tgtd 2 restart && tgt_closed 3 "$iqn-default" && tgt_lun 3 2 "$work/larger" && tgt_open 3 || exit 1
check "default identity, moved: the LUN gets a separate map" wait_until 60 has_two_maps
other=$(maps | grep -vx "$map")
check "default identity, moved: that map has both paths" wait_until 60 has_usable "$other" 2
check "default identity, moved: map accept fails without the WWID" eval '! ctl map accept "$map"'
check "default identity, moved: map accept fails with a wrong WWID" eval '! ctl map accept "$map" "$wwid"'
check "default identity, moved: map accept succeeds" ctl map accept "$map" "$(map_field "$other" wwid)"
check "default identity, moved: both paths return" wait_until 30 has_usable "$map" 2
truncate -s 192M "$work/successor"
tgt_lun 3 1 "$work/successor" && ctl rescan >/dev/null
check "default identity, moved: a new volume at the old number gets a separate map" wait_until 60 has_two_maps
check "default identity, moved: I/O continues" io_completes
stop_traffic "default identity: no I/O error"
intact check "default identity, moved: the new volume has received no writes" cmp -n $((192 << 20)) "$work/successor" /dev/zero
