#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Migrates from iscsid and multipathd to pathd with `pathctl import`, and back with `pathctl import --revert`, during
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
check "iscsid logs in" iscsiadm -m node -L all
check "multipathd creates a map with two paths" wait_map 2 30 || exit
start_traffic 1800 || not_ok "background I/O starts" "$(tail -1 "$work/fio.log")"
before=$(dmsetup info -c --noheadings -o name,uuid,minor)
sessions=$(kernel_sessions)

# ---- migrate to pathd ----

ctl import --dry-run >"$work/import.log"
equals "a dry run writes nothing" "$(ls /etc/pathd)" ""
mkdir /etc/pathd/conf.d
echo nonsense >/etc/pathd/conf.d/mine.conf
refused "import fails if pathd's configuration has a syntax error" "mine.conf:1" 1 ctl import
check "iscsid and multipathd still run after the failed import" eval 'runs iscsid && runs multipathd'
rm /etc/pathd/conf.d/mine.conf
equals "the failed import leaves no file" "$(find /etc/pathd -type f)" ""
check "import succeeds" ctl import
equals "the CHAP secret is in neither the import output nor conf.d" "$(cat "$work/import.log" /etc/pathd/conf.d/* | grep -c initiator-secret)" 0
check "import stops iscsid and multipathd" eval '! runs iscsid && ! runs multipathd'
has_both_paths() { [ "$(ctl map list --json | jq '[.maps[] | select(.paths_usable == 2)] | length')" = 1 ]; }
check "pathd has the map with two paths" wait_until 30 has_both_paths
equals "import preserves the kernel sessions" "$(kernel_sessions)" "$sessions"
equals "the map keeps its name, UUID and device number" "$(dmsetup info -c --noheadings -o name,uuid,minor)" "$before"
ctl doctor --all >"$work/doctor.log"
equals "doctor does not report the adopted sessions as unmanaged" \
	"$(grep -c '^ok: daemon' "$work/doctor.log") $(grep -c 'sessions not managed' "$work/doctor.log")" "1 0"
equals "import needs no new login" "$(ctl session list --json | jq '[.sessions[].logins] | add')" 0
equals "an adopted session reports its authentication as unknown" "$(ctl session list --json | jq -r '.sessions[0].auth')" unknown
persistent() { [ "$(ctl persistent list --names | wc -l)" = 2 ]; }
check "both logins are persistent" wait_until 10 persistent
drops() { [ "$(ctl session list --json | jq '[.sessions[].drops] | add')" -ge "$1" ]; } # N: true for at least N
for path in 1 2; do
	fault reset on $path
	check "the reset of connection $path is detected" wait_until 20 drops $path
	fault reset off $path
	check "the session logs in again with the imported credentials" wait_until 30 has_active "$map" 2
done
equals "there is no write-drain-timeout event" "$(drain_timeouts)" 0
systemctl restart pathd.service
check "the map has two paths after a restart" wait_until 30 has_both_paths
equals "a reload changes nothing" "$(ctl reload)" "nothing changed"

# ---- migrate back ----

iscsiadm -m node -o update -n node.session.auth.password -v another-secret
refused "import --revert fails if iscsid cannot log in" "iscsid cannot log in to $iqn at 10.0..*pathd keeps running" 1 ctl import --revert
check "pathd keeps the map and both paths after the failed revert" has_both_paths
iscsiadm -m node -o update -n node.session.auth.password -v initiator-secret
lio_disk plain 16
lio_target "$iqn-plain" 1 plain
check "pathd logs in to a target with one path" eval \
	'ctl target add "$iqn-plain" 10.0.1.2 && ctl login "$iqn-plain"'
check "import --revert succeeds" ctl import --revert || cat "$work/check.out" >&2
log_on_failure
check "import --revert stops pathd" eval '! runs pathd'
equals "the map keeps its name, UUID and device number" "$(dmsetup info -c --noheadings -o name,uuid,minor)" "$before"
check "both paths are active after the revert" wait_until 30 has_active "$map" 2
equals "three sessions belong to iscsid after the revert" "$(cat /sys/class/iscsi_session/session*/creator | grep -vcx -- -1)" 3
equals "no other session is left after the revert" "$(kernel_sessions | wc -w)" 3
startups() { iscsiadm -m node -T "$1" | sed -n 's/^node.startup = //p' | xargs; }
equals "each login keeps its startup mode in the revert" "$(startups "$iqn") $(startups "$iqn-plain")" "automatic automatic manual"
equals "the plain disk is not in the wwids file after the revert" "$(grep -c "^/$(lio_wwid plain)/" /etc/multipath/wwids)" 0
stop_traffic "no I/O error during the import and the revert"
