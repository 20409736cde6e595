#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# An iface record for iSER imitates an offload HBA. pathctl logs in and out with iscsiadm.
# iscsid has two sessions, and pathd manages the map: it shows the sessions, shortens their
# recovery timeout, and keeps verified I/O running while each path is cut in turn. Needs KERNEL=qemu.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/rdma.sh"

# iscsid's timeout is an hour, so I/O that completes during a cut shows that pathd has shortened it.
original=3600
recovery_timeouts() { cat /sys/class/iscsi_session/session*/recovery_tmo | xargs; }
has_timeouts() { [ "$(recovery_timeouts)" = "$1 ${2:-$1}" ]; } # SECONDS [SECONDS]
sessions() { ctl session list --json | jq -c "[.sessions[] | $1] | sort"; } # FILTER
status_is() { # STATE SESSIONS-UP [FAILED-PORTAL]
	local found
	found=$(ctl status --json | jq -r '[.state, .counts.sessions_up,
		(.problems[] | select(.kind == "portal") | .object)] | join(" ")')
	[ "$found" = "$*" ] || { echo "$found"; return 1; }
}
configure() { # FAST-IO-FAIL-TMO
	printf '[map]\nfast-io-fail-tmo = %s\n' "$1" >"$work/pathd.conf"
	ctl reload
}
cut() { # K fails|holds [COMMAND…]: what the kernel does with the I/O in flight, and what to run during the cut
	fault black on "$1"
	check "path $1 is failed" wait_until 6 has_active "$map" 1
	equals "session $1 is shown as reconnecting" "$(sessions 'select(.state == "reconnecting") | .portal')" "[\"10.0.$1.2:3260\"]"
	if [ "$2" = holds ]; then
		equals "the path is failed before recovery_tmo expires" "$(cat "/sys/block/$(disks_of "$1")/device/state")" blocked
	else
		check "all I/O continues without path $1" wait_for_outstanding_io
	fi
	check "status reports session $1" status_is degraded 1 "10.0.$1.2:3260"
	"${@:3}"
	fault black off "$1"
	check "path $1 recovers" wait_until 12 has_active "$map" 2
}
restart_during_cut() { # K
	kill_pathd
	start_pathd
	check "the map is adopted during the cut" wait_until 6 eval '[ "$(ctl status --json | jq .counts.maps)" = 1 ]'
	check "status reports a session that failed before pathd started" status_is degraded 1 "10.0.$1.2:3260"
}

needs rdma iscsid fio jq
rdma_network 2
lio_disk one 64
serve_iser one
start_udev
start_pathd
PEER=A start_iscsid
sed -i "s/^\(node.session.timeo.replacement_timeout\).*/\1 = $original/" /etc/iscsi/iscsid.conf
iscsiadm -m iface -I card -o new >&2 && iscsiadm -m iface -I card -o update -n iface.transport_name -v iser >&2
startups() { iscsiadm -m node -T "$iqn" | sed -n 's/^node.startup = //p' | xargs; }
refused "a login needs a node record" "iscsiadm -m discovery" 1 ctl login "$iqn" --adapter card
check "iscsid discovers the target" iscsiadm -m discovery -t st -p 10.0.1.2 -I card
refused "a secret is refused" "node record" 2 ctl login "$iqn" --adapter card --secret-file /dev/null
lio_chap 1 alice secret-123456
refused "a failure of iscsiadm is reported" "10.0.1.2:3260.*exit status 24" 1 ctl login "$iqn" --adapter card --portal 10.0.1.2
lio_set 1 attrib/authentication 0
check "a login to one portal reports that it has no map" grep "no map has appeared" <(ctl login "$iqn" --adapter card --portal 10.0.1.2)
iscsiadm -m node -U all >&2
check_json "pathctl logs in through iscsid" 0 '[.results[].ok] == [true, true] and (.devices | length > 0)' \
	ctl login "$iqn" --adapter card --persistent || exit
equals "--persistent changes the node records" "$(startups)" "automatic automatic"
check_json "a second login needs no --adapter" 0 'all(.results[]; .detail == "already logged in")' ctl login "$iqn"
check "pathd creates a map with two paths" wait_map 2 12 || exit
check "recovery_tmo of both sessions is 5 s" wait_until 3 has_timeouts 5

equals "session list shows target, portal, transport and adapter" "$(sessions '[.portal, .target, .transport, .adapter]')" \
	"[[\"10.0.1.2:3260\",\"$iqn\",\"iser\",\"iser\"],[\"10.0.2.2:3260\",\"$iqn\",\"iser\",\"iser\"]]"
equals "target list shows the target" "$(ctl target list --json | jq -c '.targets[] | [.name, .sessions, .mechanisms]')" \
	"[\"$iqn\",2,[\"session:iser\"]]"
equals "status counts the target" "$(ctl status --json | jq .counts.targets)" 1
equals "map show prints portal and transport" "$(ctl map show "$map" | grep -c '10.0.[12].2:3260 (iser)')" 2
equals "what-if finds the interface of an iSER session" "$(ctl what-if i1 --json | jq -r '.maps[].loses')" redundancy
equals "doctor gives no advice that is only for pathd's sessions" \
	"$(ctl doctor --all | grep -cE 'adopt = all|reinstate-timeout|mask --now iscsid')" 0

start_traffic 900 || { not_ok "traffic starts" "$(tail -1 "$work/fio.log")"; exit 1; }
refused "a logout is refused while the map is in use" "last path" 1 ctl logout "$iqn"
cut 1 fails || exit
cut 2 fails restart_during_cut 2 || exit
check "status is ok after the recovery" wait_until 3 status_is ok 2
configure 599s >&2
check "a reload changes recovery_tmo" wait_until 3 has_timeouts 599
cut 1 holds || exit
stop_traffic "no I/O error, and all data is verified"

end_pathd
equals "recovery_tmo stays short while pathd is stopped" "$(recovery_timeouts)" "599 599"
start_pathd
check "the map is adopted" wait_until 6 eval '[ "$(ctl map list --json | jq -r ".maps[].state")" = ok ]'

# Only session 1 is scanned, so the new LUN has one path and gets no map.
lio_disk two 16
lio_lun 1 1 two
device=$(realpath "/sys/block/$(disks_of 1)/device")
echo '- - 1' >"$(echo "$device"/../../../scsi_host/*/scan)"
plain=$(ls "${device%0}1/block")
slow_disks() { ctl status --json | jq -r '[.slow_failover[].disk] | join(" ")'; }
settle
check "a second LUN is used without a map" dmsetup create plain --table "0 2048 linear /dev/$plain 0"
check "status reports the plain disk" wait_until 6 eval '[ "$(slow_disks)" = "$plain" ]'
check "only its session gets the original recovery_tmo" wait_until 3 eval 'has_timeouts 599 $original || has_timeouts $original 599'
check "the plain disk is released" dmsetup remove --retry plain
check "recovery_tmo is shortened again" wait_until 6 has_timeouts 599

check "the map is removed" wait_until 3 ctl lun detach --map-only "$map"
check "recovery_tmo is restored when the last map is removed" wait_until 6 has_timeouts $original
check "pathctl logs out through iscsid" ctl logout "$iqn"
check "the persistent logins can be deleted afterwards" ctl logout "$iqn" --persistent
equals "no session or automatic login remains" "$(ls /sys/class/iscsi_session)$(startups)" "manual manual"
equals "the kernel logs no warning" "$(dmesg | grep -cE 'WARNING:|BUG:|Oops')" 0
