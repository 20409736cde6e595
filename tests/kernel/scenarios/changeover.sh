#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Migrates from iscsid and multipathd to pathd with `pathctl import`, and back with `pathctl leave`, during
# verified I/O.
. "$(dirname "$0")/../lib.sh" "$@"
traffic_iops=10
needs multipathd iscsid
. "$kernel_lib/services.sh"

# ---- with iscsid and multipathd ----

network 2
start_udev
rm -f /etc/udev/rules.d/*{multipath,mpath,iscsi}*.rules # enable the udev rules of both initiators
udevadm control --reload
lio_disk one 64
lio_target "$iqn" 2 one
lio_chap 1 host-user initiator-secret
lio_chap 2 host-user initiator-secret
PEER=debian
start_initiator
iscsiadm -m discovery -t st -p 10.0.1.2 >/dev/null
iscsiadm -m node -o update -n node.session.auth.username -v host-user -n node.session.auth.password -v initiator-secret \
	-n node.startup -v automatic
check "iscsid and multipathd: log in" iscsiadm -m node -L all
check "a map with two paths" wait_map 2 30 || exit
start_traffic 1800 || not_ok "traffic" "$(tail -1 "$work/fio.log")"
before=$(dmsetup info -c --noheadings -o name,uuid,minor)
sessions=$(kernel_sessions)

# ---- migrate to pathd ----

ctl import --dry-run >"$work/import.log"
equals "a dry run writes nothing" "$(ls /etc/pathd)" ""
mkdir /etc/pathd/conf.d
echo nonsense >/etc/pathd/conf.d/mine.conf
refused "with a mistake in pathd's own files nothing is changed over" "mine.conf:1" 1 ctl import
check "iscsid and multipathd go on" eval 'runs iscsid && runs multipathd'
rm /etc/pathd/conf.d/mine.conf
check "import" ctl import
equals "no secret is told" "$(cat "$work/import.log" /etc/pathd/conf.d/* | grep -c initiator-secret)" 0
check "iscsid and multipathd have ended" eval '! runs iscsid && ! runs multipathd'
whole() { [ "$(ctl map list --json | jq '[.maps[] | select(.paths_usable == 2)] | length')" = 1 ]; }
check "pathd has the map with two paths" wait_until 30 whole
equals "the sessions are the same" "$(kernel_sessions)" "$sessions"
equals "the map is the same device under the same name" "$(dmsetup info -c --noheadings -o name,uuid,minor)" "$before"
equals "without a login" "$(ctl session list --json | jq '[.sessions[].logins] | add')" 0
equals "so nobody knows whether a secret was asked for" "$(ctl session list --json | jq -r '.sessions[0].auth')" unknown
persistent() { [ "$(ctl persistent list --names | wc -l)" = 2 ]; }
check "both logins are persistent" wait_until 10 persistent
drops() { [ "$(ctl session list --json | jq '[.sessions[].drops] | add')" -ge "$1" ]; } # N: true for at least N
for path in 1 2; do
	fault reset on $path
	check "connection $path is cut" wait_until 20 drops $path
	fault reset off $path
	check "and comes back with its credentials" wait_until 30 has_active "$map" 2
done
equals "there is no write-drain-timeout event" "$(drain_timeouts)" 0
systemctl restart pathd.service
check "all is there after a restart" wait_until 30 whole
equals "a reload has nothing to do" "$(ctl reload)" "nothing changed"

# ---- migrate back ----

iscsiadm -m node -o update -n node.session.auth.password -v another-secret
refused "who cannot log in does not get the maps" "iscsid cannot log in to $iqn at 10.0..*pathd goes on" 1 ctl leave
check "pathd has them, with all paths" whole
iscsiadm -m node -o update -n node.session.auth.password -v initiator-secret
check "leave" ctl leave || cat "$work/check.out" >&2
log_on_failure
check "pathd has ended" eval '! runs pathd'
equals "the map is the same device under the same name" "$(dmsetup info -c --noheadings -o name,uuid,minor)" "$before"
check "with two paths" wait_until 30 has_active "$map" 2
equals "of iscsid's sessions" "$(cat /sys/class/iscsi_session/session*/creator | grep -vcx -- -1)" 2
equals "and no others" "$(kernel_sessions | wc -w)" 2
stop_traffic "no I/O error there and back"
