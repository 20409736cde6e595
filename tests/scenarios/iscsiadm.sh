#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests pathd-compat's iscsiadm against tgt the way other programs use it: with their call sequences, their
# output patterns and their interpretation of the exit status and stderr. The cases that need a disk are in
# tests/kernel/scenarios/iscsiadm.sh.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd tgtadm jq

truncate -s 16M "$work/disk.img"
start_tgtd 2 || exit 1
tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1
tgt_target 2 "$iqn.chap" && tgt_lun 2 1 "$work/disk.img" "" chap-disk || exit 1
tgt_chap 2 alice one-way-secret
a=127.0.0.1:${tgt_ports[0]}
b=127.0.0.1:${tgt_ports[1]}
root=$work/root
mkdir -p "$root/etc/iscsi"
start_pathd

# Run iscsiadm with an empty environment, as its callers do. Stores stdout in $out and stderr in $err.
adm() {
	local status
	env -i PATH="$PATH" PATHD_SOCKET="$work/run/pathd.sock" PATHD_ISCSI_ROOT="$root" \
		"$scenario_build/tools/iscsiadm" "$@" >"$work/out" 2>"$work/err"
	status=$?
	out=$(cat "$work/out")
	err=$(cat "$work/err")
	return $status
}

# Any user can lock a directory that it can read.
exec {directory}<"$root/etc/iscsi"
flock $directory
for operation in new delete; do
	check "-o $operation succeeds while the record directory is locked" env PATHD_SOCKET="$work/run/pathd.sock" \
		PATHD_ISCSI_ROOT="$root" timeout 10 "$scenario_build/tools/iscsiadm" -m node -T "$iqn" -p "$a" -o $operation
done
exec {directory}<&-
equals "only root can open the lock file" "$(stat -c %a "$root/etc/iscsi/.pathd.lock")" 600
# exits NAME STATUS ARGUMENT…: check the exit status. If it is 0, stderr must be empty.
exits() {
	local name=$1 wanted=$2 status
	shift 2
	adm "$@"
	status=$?
	if [ $status -ne "$wanted" ] || { [ $status -eq 0 ] && [ -n "$err" ]; }; then
		not_ok "$name" "exit status $status instead of $wanted: $err"
	else
		ok "$name"
	fi
}
# output_has NAME PATTERN: a line of $out must match PATTERN.
output_has() {
	if grep -qE "^$2\$" "$work/out"; then ok "$1"; else not_ok "$1" "no line '$2' in: $out"; fi
}

exits "no sessions: exit status 21" 21 -m session
equals "no sessions: the message ends as Proxmox expects" "${err##*: }" "No active sessions."
exits "no records: exit status 21" 21 -m node

# If a login creates no disk, callers would wait for one.
exits "a node record is created" 0 -m node -T "$iqn" -p "$a" -o new
exits "login is rejected by default with the engine data plane" 12 -m node -T "$iqn" -p "$a" --login
echo 'pathd.engine_logins = Yes' >"$root/etc/iscsi/iscsid.conf"
exits "the record is deleted" 0 -m node -T "$iqn" -p "$a" -o delete

# ---- os-brick: one record per portal, settings one at a time, any output on stderr means failure ----
for portal in "$a" "$b"; do
	exits "os-brick: missing record: exit status 21" 21 -m node -T "$iqn" -p "$portal"
	exits "os-brick: create the record" 0 -m node -T "$iqn" -p "$portal" --interface default --op new
	exits "os-brick: set node.session.scan" 0 -m node -T "$iqn" -p "$portal" --op update -n node.session.scan -v manual
	exits "os-brick: login" 0 -m node -T "$iqn" -p "$portal" --login
	exits "os-brick: set node.startup" 0 -m node -T "$iqn" -p "$portal" --op update -n node.startup -v automatic
done
equals "node.startup = automatic creates persistent logins" "$(ctl persistent list --json | jq '.records | length')" 2
exits "os-brick: second login: exit status 15" 15 -m node -T "$iqn" -p "$a" --login
exits "os-brick: list sessions" 0 -m session
equals "os-brick: session lines have transport, SID, portal and target" \
	"$(awk '$1 == "tcp:" && $2 ~ /^\[[0-9]+\]$/ { split($3, p, ","); print p[1], $4 }' "$work/out" | sort)" \
	"$(printf '%s\n' "$a $iqn" "$b $iqn" | sort)"
exits "unknown key: exit status 7" 7 -m node -T "$iqn" -p "$a" --op update -n node.session.nosuch -v 1
exits "deleting a record in use: exit status 15" 15 -m node -T "$iqn" -p "$a" -o delete
for portal in "$a" "$b"; do
	exits "os-brick: set node.startup" 0 -m node -T "$iqn" -p "$portal" --op update -n node.startup -v manual
	exits "os-brick: logout" 0 -m node -T "$iqn" -p "$portal" --logout
	exits "os-brick: delete the record" 0 -m node -T "$iqn" -p "$portal" --op delete
done
equals "deleting the records leaves no persistent login" "$(ctl persistent list --json | jq '.records | length')" 0
equals "deleting the records leaves no target" "$(ctl target list --json | jq '.targets | length')" 0

# ---- csi-lib-iscsi: credentials in several calls, 3 s for each ----
exits "csi: show the default interface" 0 -m iface -I default -o show
output_has "csi: the transport is tcp" 'iface.transport_name = tcp'
exits "csi: create the discovery record" 0 -m discoverydb -t sendtargets -p "$a" -I default -o new
begun=$(epoch_ms)
exits "csi: discovery" 0 -m discoverydb -t sendtargets -p "$a" -I default --discover
output_has "csi: discovery lists the target" "$a,1 ${iqn//./\\.}\\.chap"
exits "csi: login without a secret: exit status 24" 24 -m node -T "$iqn.chap" -p "$a" -l
exits "csi: set the CHAP user and secret" 0 -m node -T "$iqn.chap" -p "$a" -o update -n node.session.auth.authmethod -v CHAP \
	-n node.session.auth.username -v alice -n node.session.auth.password -v one-way-secret
exits "csi: show the record" 0 -m node -T "$iqn.chap" -p "$a"
output_has "the secret is not shown" 'node.session.auth.password = \*+'
exits "csi: login" 0 -m node -T "$iqn.chap" -p "$a" -l
at_most "csi: time for discovery and two logins (ms)" $(($(epoch_ms) - begun)) 3000
exits "csi: rescan" 0 -m node -T "$iqn.chap" -p "$a" -R
exits "csi: set a wrong secret" 0 -m node -T "$iqn.chap" -p "$a" -o update -n node.session.auth.password -v another-secret
exits "csi: logout" 0 -m node -T "$iqn.chap" -p "$a" -u
output_has "HPE: the logout message ends in 'successful.'" 'Logout of .* successful\.'
exits "csi: login with a wrong secret: exit status 24" 24 -m node -T "$iqn.chap" -p "$a" -l
exits "csi: delete the record" 0 -m node -T "$iqn.chap" -p "$a" -o delete

# ---- Proxmox: discovery every time, login by target, five fields per session ----
exits "Proxmox: discovery" 0 -m discovery -t sendtargets -p "$b"
output_has "Proxmox: discovery lines have portal and target" "$b,[0-9]+ ${iqn//./\\.}"
exits "Proxmox: set initial_login_retry_max" 0 -m node -T "$iqn" -o update -n node.session.initial_login_retry_max -v 0
exits "Proxmox: login" 0 -m node -T "$iqn" --login
exits "Proxmox: list sessions" 0 -m session
output_has "Proxmox: session lines have five fields" 'tcp: +\[[0-9]+\] +[^ ]+:[0-9]+,[0-9]+ +[^ ]+ +\S.*'
sid=$(sed -nE 's/^tcp: \[([0-9]+)\].*/\1/p' "$work/out" | head -1)
exits "Proxmox: rescan" 0 -m session --sid "$sid" --rescan
exits "Dell: list sessions with -P 2" 0 -m session -P 2
output_has "Dell: the connection state is LOGGED IN" $'\t\tiSCSI Connection State: LOGGED IN'
output_has "Dell: the session state is LOGGED_IN" $'\t\tiSCSI Session State: LOGGED_IN'
exits "Proxmox: logout" 0 -m node -T "$iqn" --logout
exits "second logout: exit status 21" 21 -m node -T "$iqn" --logout
exits "unknown session: exit status 22" 22 -m session -r 4711 -R

# ---- libvirt: portals with a tag, a dedicated interface ----
exits "libvirt: create the record" 0 --mode node --portal "$a,1" --targetname "$iqn" --op new
exits "libvirt: set node.startup" 0 --mode node --portal "$a,1" --target "$iqn" --op update --name node.startup --value manual
exits "libvirt: login" 0 --mode node --portal "$a,1" --targetname "$iqn" --login
exits "libvirt: list sessions" 0 --mode session
output_has "libvirt: session lines have SID and target" '[^ ]+: \[[0-9]+\] [^ ]+ '"${iqn//./\\.}"' .*'
exits "libvirt: logout" 0 --mode node --portal "$a,1" --targetname "$iqn" --logout
exits "libvirt: nonpersistent discovery" 0 --mode discovery --type sendtargets --portal "$a" --op nonpersistent
output_has "libvirt: discovery lines have portal and target" '[^ ]+ '"${iqn//./\\.}"

# ---- an interface with an initiator name, and a target that is visible only to that name ----
own=iqn.2026-01.org.example:pool
node=(-m node -T "$iqn.own" -p "$a")
tgt --op new --mode target --tid 3 --targetname "$iqn.own" && tgt_lun 3 1 "$work/disk.img" "" own-disk &&
	tgt --op bind --mode target --tid 3 --initiator-name "$own" || exit 1
exits "iface initiator name: create the interface" 0 -m iface -I pool -o new
exits "iface initiator name: set iface.initiatorname" 0 -m iface -I pool -o update -n iface.initiatorname -v "$own"
exits "iface initiator name: discovery" 0 -m discovery -t st -p "$a" -I pool
output_has "iface initiator name: discovery lists the restricted target" "$a,1 ${iqn//./\\.}\\.own"
exits "iface initiator name: login" 0 "${node[@]}" -I pool -l
exits "iface initiator name: list sessions with -P 1" 0 -m session -P 1
output_has "iface initiator name: the session shows the interface" $'\t\tIface Name: pool'
output_has "iface initiator name: the session shows the initiator name" $'\t\tIface Initiatorname: '"$own"
exits "iface initiator name: second login: exit status 15" 15 "${node[@]}" -I pool -l
exits "iface initiator name: recreating the interface, as kubelet does: exit status 15" 15 -m iface -I pool -o new
exits "iface initiator name: create a record on the default interface" 0 "${node[@]}" -I default -o new
exits "iface initiator name: login on the default interface: exit status 27" 27 "${node[@]}" -I default -l
exits "iface initiator name: logout on the default interface: exit status 21" 21 "${node[@]}" -I default -u
exits "iface initiator name: logout" 0 "${node[@]}" -I pool -u
exits "iface initiator name: delete the records" 0 -m node -I pool -o delete

# ---- two sessions for one record ----
exits "two sessions: set nr_sessions" 0 -m node -T "$iqn" -p "$a" -o update -n node.session.nr_sessions -v 2
exits "two sessions: login" 0 -m node -T "$iqn" -p "$a" -l
check "two sessions: both are logged in" wait_until 60 eval 'adm -m session && [ "$(wc -l <"$work/out")" = 2 ]'
exits "two sessions: second login: exit status 15" 15 -m node -T "$iqn" -p "$a" -l
adm -m session
exits "more sessions: -o new" 0 -m session -r "$(sed -nE '1s/^tcp: \[([0-9]+)\].*/\1/p' "$work/out")" -o new
equals "more sessions: -o new adds one" "$(ctl session list --json | jq '.sessions | length')" 3
exits "more sessions: raise nr_sessions" 0 -m node -T "$iqn" -p "$a" -o update -n node.session.nr_sessions -v 4
exits "more sessions: login" 0 -m node -T "$iqn" -p "$a" -l
equals "more sessions: the login adds the missing one" "$(ctl session list --json | jq '.sessions | length')" 4
exits "two sessions: log out of all" 0 -m node -U all
exits "two sessions: none remains: exit status 21" 21 -m session

# ---- persistent logins follow their records, even if those change while pathd is stopped ----
stored() { ctl persistent list --json | jq -c "[.records[] | $1]"; } # FILTER
node=(-m node -T "$iqn" -p "$a")
exits "persistent: set a timeout" 0 "${node[@]}" -o update -n node.startup -v automatic -n node.session.err_timeo.abort_timeout -v 40
equals "persistent: each session is stored with the timeout" "$(stored .abort_timeout_ms)" '[40000,40000,40000,40000]'
exits "persistent: lower nr_sessions" 0 "${node[@]}" -o update -n node.session.nr_sessions -v 1
equals "persistent: one login remains" "$(stored .abort_timeout_ms)" '[40000]'
check "persistent: set a timeout that pathd does not support" adm "${node[@]}" -o update -n node.session.err_timeo.abort_timeout -v 601
equals "persistent: the timeout is no longer stored" "$(stored .abort_timeout_ms)" '[null]'
end_pathd
exits "stopped: remove automatic startup" 0 "${node[@]}" -o update -n node.startup -v manual
exits "stopped: create a record" 0 -m node -T "$iqn" -p "$b" -o new
exits "stopped: set automatic startup" 0 -m node -T "$iqn" -p "$b" -o update -n node.startup -v automatic
exits "stopped: --sync: exit status 20" 20 --sync
start_pathd
exits "restarted: --sync" 0 --sync
equals "restarted: both changes are applied" "$(stored .portal)" "[\"$b\"]"
exits "restarted: remove automatic startup" 0 -m node -T "$iqn" -o update -n node.startup -v manual
equals "restarted: later changes apply immediately" "$(stored .portal)" '[]'

# ---- a login that pathd.conf declares, as after an import ----
end_pathd
start_pathd - <<<"[login $iqn]
portal = $b"
node=(-m node -T "$iqn" -p "$b")
check "declared: the session is logged in" wait_until 60 eval 'adm -m session && grep -qF "$b," "$work/out"'
exits "declared: set automatic startup" 0 "${node[@]}" -o update -n node.startup -v automatic
check "declared: a setting is stored" adm "${node[@]}" -o update -n node.session.cmds_max -v 64
check "declared: the update prints a warning" test -n "$err"
exits "declared: logout" 0 "${node[@]}" -u
check "declared: login succeeds" adm "${node[@]}" -l
check "declared: the login prints a warning" test -n "$err"
ctl logout "$iqn" >/dev/null
exits "declared: automatic startup cannot be removed" 1 "${node[@]}" -o update -n node.startup -v manual
check "declared: a manual record is updated" adm "${node[@]}" -o update -n node.session.cmds_max -v 32
check "declared: that update warns about the persistent login" grep -q "keeps a persistent login" <<<"$err"
check "declared: a manual record is deleted" adm "${node[@]}" -o delete
check "declared: the deletion warns about the persistent login" grep -q "keeps a persistent login" <<<"$err"

# ---- the target is unavailable ----
check "restart: login" adm -m node -T "$iqn" -p "$a" -l
end_pathd
end_spawned "$tgtd_pid"
exits "restart: logout without a daemon: exit status 20" 20 -m node -T "$iqn" -p "$a" -u
start_pathd
exits "restart: logout of the session that is being restored" 0 -m node -T "$iqn" -p "$a" -u
equals "restart: the session is not restored later" "$(ctl session list --json | jq --arg a "$a" '[.sessions[] | select(.portal == $a)] | length')" 0
attempts_at() { ctl session list --json | jq --arg portal "$1" '[.sessions[] | select(.portal == $portal)] | length'; } # PORTAL
exits "deleted record: create the record" 0 -m node -T "$iqn.gone" -p "$a" -o new
exits "deleted record: set automatic startup" 0 -m node -T "$iqn.gone" -o update -n node.startup -v automatic
end_pathd
start_pathd
equals "deleted record: pathd tries to log in" "$(attempts_at "$a")" 1
exits "deleted record: the record is deleted" 0 -m node -T "$iqn.gone" -o delete
equals "deleted record: the login attempts have stopped" "$(attempts_at "$a")" 0
exits "login with connection refused: exit status 4" 4 -m node -T "$iqn" -p "$a" -l
exits "discovery with connection refused: exit status 4" 4 -m discovery -t st -p "$a"
if grep -rqE 'one-way-secret|another-secret' "$work/pathd.log" "$work/state" "$work/run" 2>/dev/null; then
	not_ok "no secret in logs or state" "a secret was found"
else
	ok "no secret in logs or state"
fi
