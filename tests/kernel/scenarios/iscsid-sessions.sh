#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests maps on the TCP sessions of iscsid, which a container creates with the iscsiadm in its image. Each
# session keeps one owner while either daemon restarts.
[ "${KERNEL:-}" = qemu ] || kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
traffic_iops=2
needs iscsid
export PATHD_SOCKET=$pathd_run/pathd.sock

adm() { "$scenario_build/tools/iscsiadm" "$@"; }
by_iscsid() { iscsiadm -m node -T "$iqn" -p "10.0.$1.2" "$2"; } # K --login|--logout
timeouts() { cat /sys/class/iscsi_session/session*/recovery_tmo | xargs; }
has_timeouts() { [ "$(timeouts)" = "$*" ]; }
has_sessions() { # TRANSPORT…: all are up
	json_matches 0 "all(.sessions[]; .state == \"up\") and ([.sessions[].transport] | sort | join(\" \")) == \"$*\"" ctl session list && return
	nap 1 # idle time costs nothing, but each poll does
	return 1
}
has_maps() { json_matches 0 ".maps | length == $1" ctl map list; }
end_iscsid() { kill -KILL "$iscsid_pid"; wait "$iscsid_pid" 2>/dev/null; :; }
resume_iscsid() { # with its node records
	spawn iscsid.log setsid iscsid -f
	iscsid_pid=$spawned
}
logins_of_iscsid() { grep -c 'operational after recovery' "$work/iscsid.log"; }
has_recovered() { [ "$(logins_of_iscsid)" -ge "$1" ] && has_active "$map" "$2" && ctl status --check; } # LOGINS PATHS

network 2
start_udev
load_modules ext4
lio_disk one 64
lio_disk two 16
lio_target "$iqn" 2 one
lio_lun 1 1 two
start_iscsid
start_pathd - <<<$'[claim]\ntransports = iscsi'
iscsiadm -m discovery -t st -p 10.0.1.2 >/dev/null

# ---- maps ----

check "iscsid logs in to one portal" by_iscsid 1 --login
check "pathd lists the session" wait_until 20 has_sessions tcp
check "a LUN with one path remains a plain disk" has_maps 0
equals "its session keeps the timeout of iscsid" "$(timeouts)" 120
check "iscsid logs in to the other portal" by_iscsid 2 --login
check "the LUN with two paths gets a map" wait_map 2 20 || exit
check "the sessions fail over after 5 s" wait_until 10 has_timeouts 5 5
check "the status is ok" wait_until 10 ctl status --check
check "map show says that there is no write drain" eval 'ctl map show "$map" | grep "drain  *none"'
equals "multipath -ll shows both paths" "$("$scenario_build/tools/multipath" -ll | grep -c 'active ready running')" 2
check "the policy can be changed" ctl policy set "$map" round-robin
check "the table has the new path selector" wait_until 10 eval 'dmsetup table "$map" | grep round-robin'

plain=/dev/disk/by-path/ip-10.0.1.2:3260-iscsi-$iqn-lun-1
mkdir "$work/plain"
check "a plain disk is mounted" eval 'mkfs.ext4 -qF "$plain" && mount -o ro "$plain" "$work/plain"'
check "its session gets its long timeout back" wait_until 20 has_timeouts 120 5

# ---- a map that does not queue keeps its paths while the kernel holds their I/O ----

end_pathd
start_pathd - <<<$'[claim]\ntransports = iscsi\n[map]\nno-path = fail'
check "the map stops queueing" wait_until 20 eval '! dmsetup table "$map" | grep queue_if_no_path && ctl status --check'
for k in 1 2; do
	fault refuse on $k
	for disk in $(disks_of $k); do sg_turs "/dev/$disk" >/dev/null 2>&1 & done # the command meets the reset
done
check "the map reports that its I/O waits" wait_until 10 json_matches 0 '[.maps[] | [.state, .paths_usable]] == [["queueing", 0]]' ctl map list
check "the kernel has not failed both paths yet" eval '! has_active "$map" 0'
check_json "no path or plain disk is shown as up" 0 'all(.paths[]; .state != "up" and (.usable | not))' ctl path list
for k in 1 2; do fault refuse off $k; done
check "both sessions and the map recover" wait_until 30 has_recovered 2 2
umount "$work/plain"
end_pathd
start_pathd - <<<$'[claim]\ntransports = iscsi'

# ---- faults and restarts ----

start_traffic 600 || not_ok "background I/O starts" "$(tail -1 "$work/fio.log")"
fault refuse on 2
check "the path of a failed session fails" wait_until 30 has_active "$map" 1
check "the status reports it" json_matches 0 '.state != "ok"' ctl status
end_pathd
start_pathd
check "the next daemon also counts the path as missing" wait_until 30 json_matches 0 '[.maps[] | [.state, .paths_usable, .paths]] == [["degraded", 1, 2]]' ctl map list
check_json "its status has the map as an effect of the portal" 0 "any(.problems[]; .kind == \"portal\" and .maps == [\"$map\"])" ctl status
fault refuse off 2
check "iscsid recovers the session, and pathd the path" wait_until 30 has_recovered 3 2
end_pathd
start_pathd - <<<$'[daemon]\nadopt = all'
check "adopt = all leaves the sessions to a running iscsid" wait_until 20 has_sessions tcp tcp
end_iscsid
check "the status reports that no daemon would reconnect them" has_problem conflicting-service iscsid
resume_iscsid
check "a restarted iscsid recovers both sessions" wait_until 30 has_recovered 5 2

# ---- iscsid starts after pathd has adopted its sessions ----

end_iscsid
end_pathd
start_pathd
check "pathd adopts the sessions without iscsid" wait_until 20 has_sessions iscsi iscsi
ctl session drop "$(ctl session list --json | jq '.sessions[0].id')"
check "pathd reconnects one of them" wait_until 20 json_matches 0 'any(.sessions[]; .logins > 0 and .state == "up")' ctl session list
resume_iscsid
check "iscsid takes them back, and pathd creates new ones" wait_until 90 has_sessions iscsi iscsi tcp tcp
check_json "pathd uses no ISID of iscsid" 0 'all(.sessions[]; .isid | startswith("00023d") | not)' ctl session list
check "all paths work" wait_until 30 has_active "$map" 4
stop_traffic "no I/O error, and all data is verified"

# ---- logouts ----

equals "the replacement iscsiadm lists the sessions of both daemons" "$(adm -m session | cut -d' ' -f-4 | sort)" \
	"$(iscsiadm -m session | cut -d' ' -f-4 | sort)"
check "pathctl logout --all succeeds" ctl logout --all
check "it skips the sessions of iscsid" wait_until 20 has_sessions tcp tcp
refused "without the original, the replacement iscsiadm cannot log them out" "not installed" 20 \
	unshare --mount sh -c 'mount --bind "$0" "$(readlink -e /sbin/iscsiadm)" && iscsiadm -m session -u' "$scenario_build/tools/iscsiadm"
check "it logs out through iscsid" adm -m node -T "$iqn" --logout
equals "no session remains" "$(kernel_sessions)" ""
check "the map is removed" wait_until 20 has_maps 0
check "the status is ok after the logout" wait_until 10 ctl status --check

# ---- alongside multipathd ----

end_pathd
start_pathd - <<<$'[daemon]\ncoexist-with-multipathd = yes'
check "iscsid logs in to both portals" iscsiadm -m node -L all
check "pathd logs in to one" ctl login "$iqn" --portal 10.0.2.2 --no-discovery
check "with coexist-with-multipathd, pathd ignores the sessions of iscsid" has_sessions iscsi
end_iscsid
