#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the error handling of `pathctl import` and `pathctl import --revert` on a fake host with one session and one
# map. The kernel scenarios cover the successful cases. Usage: changeover.sh BUILD
set -u
build=$1
source=${PATHD_SOURCE:-$(cd "$(dirname "$0")/../.." && pwd)}
work=$(mktemp -d)
trap 'touch "$work/bin/go"; rm -rf "$work"' EXIT
. "$source/tests/lib/checks.sh"
needs unshare setsid flock
if ! unshare --mount true 2>/dev/null; then
	echo "skip changeover: a mount namespace"
	exit 77
fi

# ---- the fake host ----

mkdir -p "$work"/{bin,run/pathd,etc/iscsi,etc/pathd/{conf.d,import},class/iscsi_session/session1,class/iscsi_host/host1/device/session1/iscsi_session/session1}
echo -1 >"$work/class/iscsi_host/host1/device/session1/iscsi_session/session1/creator"
program() { { echo '#!/bin/bash'; echo 'cd "${0%/*}"'; cat; } >"$work/bin/$1" && chmod +x "$work/bin/$1"; } # NAME: reads the script from standard input
program systemctl <<'SCRIPT'
echo "$*" >>calls
case "$*" in
"is-active --quiet multipathd.service") [ ! -e no-multipathd ] ;;
"is-active --quiet pathd.service") [ -e pathd-runs ] ;;
"is-active --quiet iscsid.service") [ -e iscsid-runs ] ;;
"is-active --quiet iscsid.socket") [ -e socket-runs ] ;;
"is-active "*) exit 3 ;;
"is-enabled multipathd.socket") [ ! -e socket-runs ] || echo masked ;;
"restart pathd.service") while [ -e slow ] && [ ! -e go ]; do sleep 0.1; done ;;
esac
SCRIPT
program pathctl <<'SCRIPT'
[[ $* != *--dry-run* ]] || exec printf '%s\n' '"results": [' '"reason": "sdb is mounted at /mnt",' \
	"\"cause\": \"$([ -e mounted ] && echo disk-in-use || echo last-session)\","
echo "pathctl $*" >>calls
[ ! -e "no-$1" ] || exit 1
case $1 in
session)
	echo HEADING
	port=$([ -e no-iscsi ] && echo fc || echo 192.0.2.1:3260)
	transport=$([ -e no-iscsi ] && echo fc || echo iscsi)
	for session in 1 2; do
		echo "$transport $session iqn.2026-01.org.example:disks $port $([[ $4 == *device ]] && echo - host1 || echo up)"
	done
	echo "iser 4 iqn.2026-01.org.example:rdma 192.0.2.2:3260 $([[ $4 == *device ]] && echo host8 || echo up)"
	echo "fc 3 0x5000c50000000001 fc $([[ $4 == *device ]] && echo host9 || echo up)" ;;
path) echo HEADING ;;
pr) echo HEADING; echo "one  aabbccccbbaa0002  node 2"; [ ! -e own-key ] || echo "one  aabbccccbbaa0001  this node" ;;
persistent) echo HEADING; [ -e no-boot-login ] || echo "iqn.2026-01.org.example:disks  192.0.2.1:3260" ;;
map)
	echo HEADING
	[ ! -e no-maps ] || exit 0
	[[ $4 != wwid,* ]] || printf '3600a  '
	[ "$4" != map,device ] || printf 'one  '
	[ -e other-map ] && echo dm-7 || echo dm-0
	[ ! -e unmade ] || { [ "$4" = map,device ] && echo 'two  -' || echo -; } ;;
status) echo "\"plane\": \"$([ -e engine ] && echo engine || echo kernel)\"," ;;
ipsec) echo HEADING; [ ! -e ipsec ] || echo 192.0.2.1:3260 ;;
node) echo '"name": "iqn.2026-01.org.example:host"' ;;
esac
SCRIPT
program dmsetup <<'SCRIPT'
[ ! -e no-maps-at-all ] || exec echo No devices found
[[ $* != *uuid ]] || exec echo "$([ -e beside ] && echo pathd || echo mpath)-3600a"
[ "$1" != info ] || exec printf '%s\n' dm-0:one dm-1:volume
echo "one: 0 8 multipath 2 0 0 0 1 1 A 0 2 0 8:0 A 0 8:16 A 0"
SCRIPT
program iscsiadm <<<'echo "iscsiadm $*" >>calls; [ ! -e no-record ] || [ $# != 6 ]'
program multipathd <<<'[ "$1" != show ] || [ -e blacklisted ] || echo 3600a one'
for name in pathd iscsid udevadm; do program $name </dev/null; done

changeover() { # prepare|import|leave|remove
	PATH=$work/bin:$PATH PATHD_CHANGEOVER_TIMEOUT=1 unshare --mount bash -c '
		mount --bind "$1/etc" /etc && mount --bind "$1/run" /run && mount --bind "$1/class" /sys/class && exec bash "$2" "$3"
	' - "$work" "$source/tools/compat/changeover/pathd-changeover" "$1"
}
begin() { mkdir -p "$work/etc/pathd/import"; rm -f "$work/etc/pathd/import"/{services,automatic} "$work/bin"/{calls,go,slow,no-*,*-runs,other-map,own-key,engine,ipsec,beside,blacklisted,unmade,mounted}; touch "$work/bin/calls" "${@/#/$work/bin/}"; } # FILE…
call_count() { grep -c -- "$1" "$work/bin/calls"; } # PATTERN
was_called() { [ "$(call_count "$1")" != 0 ]; }
wait_for() { # COMMAND…
	for ((i = 0; i < 300; i++)); do
		"$@" && return
		sleep 0.1
	done
	return 1
}

# ---- migration to pathd ----

begin
touch "$work/etc/pathd/conf.d/zz-leave.conf"
check "import succeeds" changeover import
equals "import removes the configuration file left by a revert" "$(ls "$work/etc/pathd/conf.d")" ""
equals "only root can lock the migration" "$(stat -c %a "$work/run/pathd-changeover")" 600
equals "import enables pathd before it masks the other services" "$(grep -m 1 '^enable\|^mask' "$work/bin/calls")" "enable pathd.service"

begin unmade
equals "import reports a map that is not loaded and does not count it" "$(changeover import)" "pathd has 1 sessions and 1 maps; iscsid and multipathd are stopped
map two has not been created yet; see \`pathctl status\` for the reason"

begin no-iscsi
refused "import rolls back if pathd has only non-iSCSI ports" "previous services were restored" 1 changeover import
begin no-maps
refused "import rolls back if pathd does not adopt a map" "previous services were restored" 1 changeover import
equals "the rollback restarts multipathd" "$(call_count '^start multipathd')" 1
begin no-maps no-multipathd
refused "import rolls back if multipathd was not running" "previous services were restored" 1 changeover import
equals "the rollback does not start multipathd if it was not running" "$(call_count '^start multipathd')" 0
services() { sed -n 's/ --no-reload//; s/^\(unmask\|start\) /\1:/p' "$work/bin/calls" | xargs; }
begin no-maps socket-runs
changeover import 2>/dev/null
restored="unmask:iscsid.socket unmask:iscsid.service unmask:multipathd.service start:iscsid.socket start:multipathd.service"
equals "the rollback restores exactly the previous state of each unit" "$(services)" "$restored"
equals "the rollback leaves no drop-in" "$(ls "$work/etc/systemd/system")" ""
begin socket-runs
changeover import >/dev/null
rm "$work/bin/socket-runs"
changeover import >/dev/null
changeover remove >/dev/null
equals "the removal restores the state before the first import" "$(services)" "$restored"
begin
check "the removal succeeds without an import" changeover remove
equals "the removal without an import changes no service" "$(<"$work/bin/calls")" ""

plan_logins() {
	printf '%s\n' '[login iqn.a]' 'portal = one' '' '[map]' >"$work/etc/pathd/conf.d/00-import.conf"
	printf '%s\n' 'iqn.a one manual' 'iqn.a one automatic' 'iqn.a two manual' \
		'iqn.2026-01.org.example:DISKS 192.0.2.1:3260 manual' >"$work/etc/pathd/import/logins"
}
begin
plan_logins
changeover import >/dev/null
equals "a login is persistent if one of its records is automatic, or if it already was" \
	"$(sed -nE 's/^pathctl (log[a-z]*) .* --portal (.*) --persistent-only/\1:\2/p' "$work/bin/calls" | xargs)" \
	"login:one login:one logout:two login:192.0.2.1:3260"
changeover leave >/dev/null
equals "a revert makes the record of a deleted login manual" \
	"$(sed -nE 's/^iscsiadm -m node -T (.*) -p (.*) -o update -n node.startup -v manual.*/\1 \2/p' "$work/bin/calls")" "iqn.a one"
begin no-login
plan_logins
refused "import fails if it cannot store a login" "pathctl import. again" 1 changeover import
equals "that import does not reload, which would log out" "$(call_count 'pathctl reload')" 0
imported_files() { (cd "$work/etc/pathd" && grep -rs '' conf.d import | sort | xargs); }
begin no-maps
rm -f "$work/etc/pathd"/{conf.d,import}/*
changeover prepare
plan_logins
changeover import 2>/dev/null
equals "the rollback of a first import leaves no file" "$(imported_files)" ""
begin no-maps
echo earlier | tee "$work/etc/pathd/conf.d/00-import.conf" >"$work/etc/pathd/import/a.secret"
check "the files of an earlier import are saved, in any working directory" changeover prepare
plan_logins
echo later | tee "$work/etc/pathd/import/a.secret" >"$work/etc/pathd/import/b.secret"
changeover import 2>/dev/null
equals "the rollback restores the files of an earlier import" "$(imported_files)" "conf.d/00-import.conf:earlier import/a.secret:earlier"
check "no copy of the secrets is left" [ ! -e "$work/run/pathd-import-backup" ]
rm "$work/etc/pathd"/{conf.d,import}/*

begin other-map
mkdir "$work/run/pathd/claimed" && touch "$work/run/pathd/claimed/naa.600a"
refused "import reports the missing map even if pathd has another map" "map one: " 1 changeover import
equals "the rollback removes the claim markers" "$(ls "$work/run/pathd/claimed")" ""
begin other-map
mkdir "$work/victim" && touch "$work/victim/file" && rmdir "$work/run/pathd/claimed" && ln -s "$work/victim" "$work/run/pathd/claimed"
changeover import 2>/dev/null
equals "the rollback follows no link in the run directory" "$(ls "$work/victim")" file
rm "$work/run/pathd/claimed" && mkdir "$work/run/pathd/claimed"
begin other-map pathd-runs
refused "a failed import keeps pathd running if it already had maps" "but keeps running" 1 changeover import
begin engine no-maps-at-all
refused "import fails with the engine data plane" "not running with the kernel data plane" 1 changeover import

begin
for session in 2 3; do
	mkdir -p "$work/class/iscsi_host/host$session"/{session,scsi_host/host} "$work/class/iscsi_session/session$session"
	ln -s "../../iscsi_host/host$session/session" "$work/class/iscsi_session/session$session/device"
	echo qla4xxx >"$work/class/iscsi_host/host$session/scsi_host/host/proc_name"
done
check "import ignores the sessions of HBAs" changeover import
begin
echo 813 >"$work/class/iscsi_session/session2/creator"
refused "import is refused if iscsid has an offload session" "sessions need iscsid" 1 changeover import
equals "the refused import stops no service" "$(call_count '^mask')" 0
rm "$work/class/iscsi_session/session2/creator"

begin slow
setsid bash -c "$(declare -f changeover); work=$work source=$source; changeover import" >/dev/null 2>&1 &
terminal=$!
wait_for was_called "^restart pathd"
refused "a second migration is rejected while one is running" "another .* is already running" 1 changeover leave
disown $terminal
kill -HUP -- "-$terminal"
touch "$work/bin/go"
check "import continues after the terminal is closed" wait_for was_called "^pathctl map list"
wait_for flock --nonblock "$work/run/pathd-changeover" true # that import has exited

# ---- migration back ----

for what in session path; do
	begin "no-$what"
	refused "revert fails if the $what list is unavailable" "pathd does not respond|cannot list pathd's sessions" 1 changeover leave
	equals "the failed revert logs out of no session" "$(call_count logout)$(call_count '^restart\|^mask')" 00
done

begin
touch "$work/run/pathd/boot.log"
refused "revert fails on a host that boots with pathd" "in the initramfs" 1 changeover leave
rm "$work/run/pathd/boot.log"

for case in "engine:engine data plane" "ipsec:require IPsec" "own-key:has reservation keys" \
	"beside:created with coexist-with-multipathd" "mounted:sdb is mounted at /mnt"; do
	begin "${case%:*}"
	refused "${case%:*}: revert rejects a setup that open-iscsi and multipathd cannot adopt" "${case#*:}" 1 changeover leave
	equals "${case%:*}: the rejected revert changes nothing" "$(call_count 'logout\|^restart\|mask')" 0
done

begin blacklisted no-multipathd
refused "revert rolls back if multipathd does not adopt a map" "pathd manages them again" 1 changeover leave
equals "the rollback keeps the sessions and masks multipathd" "$(call_count 'logout --session') $(call_count '^mask.*multipathd')" "0 1"
begin blacklisted
changeover leave 2>/dev/null
equals "the rollback does not mask multipathd if it was already running" "$(call_count '^mask.*multipathd')" 0

begin no-logout
refused "revert fails if the final logout fails" "pathctl import --revert. again" 1 changeover leave
begin iscsid-runs
check "a second revert succeeds" changeover leave
equals "the second revert only repeats the logouts" "$(call_count 'logout --session') $(call_count '^iscsiadm\|^restart')" "2 0"

begin no-record
check "revert succeeds" changeover leave
equals "revert sets nr_sessions in a new node record" "$(call_count 'nr_sessions -v 2')" 1
equals "revert makes the record of a persistent login automatic" "$(call_count 'node.startup -v automatic')" 1
equals "revert deletes pathd's persistent logins" "$(call_count 'logout iqn.* --persistent-only')" 2
equals "revert enables the other services before it disables pathd" "$(sed -n 's/^\(en\|dis\)able //p' "$work/bin/calls" | xargs)" \
	"multipathd.service iscsid.service open-iscsi.service --now pathd.service"

begin no-boot-login
check "revert of a manual login succeeds" changeover leave
equals "revert does not change the manual record" "$(call_count 'node.startup')" 0

begin no-maps no-maps-at-all no-multipathd
changeover import >/dev/null
changeover leave >/dev/null
equals "revert without maps leaves multipathd stopped and disabled" "$(call_count '^stop multipathd') $(call_count '^enable multipathd')" "1 0"

begin no-maps no-maps-at-all
printf '%s\n' "InitiatorName = iqn.old" >"$work/etc/iscsi/initiatorname.iscsi"
check "revert succeeds without maps" changeover leave
equals "revert logs in once to a portal with two sessions" "$(call_count --login)" 1
equals "revert gives open-iscsi the initiator name of pathd" "$(cat "$work/etc/iscsi/initiatorname.iscsi")" InitiatorName=iqn.2026-01.org.example:host
equals "revert does not log out of a non-iSCSI port" "$(call_count 'logout --session [12]') $(call_count 'logout --session [34]')" "2 0"

# ---- what an import would lose ----

import() { # OPTION…: run the real pathctl, with the migration script hidden so that it cannot get far
	unshare --mount bash -c 'mount --bind "$1/etc" /etc && mount --bind "$1/run" /run && mount --bind "$1/class" /sys/class &&
		{ [ ! -d /usr/libexec ] || mount -t tmpfs none /usr/libexec; } && exec "${@:2}"' - "$work" "$build/tools/pathctl" import "$@"
}
node() { # TRANSPORT
	mkdir -p "$work/etc/iscsi/nodes/disks"
	printf '%s\n' "node.name = iqn.2026-01.org.example:disks" "node.startup = automatic" "iface.transport_name = $1" \
		"node.conn[0].address = 192.0.2.1" >"$work/etc/iscsi/nodes/disks/192.0.2.1,3260"
}
logins() { cat "$work"/etc/pathd/conf.d/*import.conf 2>/dev/null | grep -c '^\[login'; }
printf '%s\n' '[daemon]' 'plane = engine' >"$work/etc/pathd/pathd.conf"
refused "import changes nothing if the engine data plane is configured" "engine data plane; nothing was changed" 1 import
rm "$work/etc/pathd/pathd.conf"
install -D "$build/tools/pathctl" "$work/pathctl" && chmod 755 "$work"
refused "import needs root" "as root" 1 setpriv --reuid=65534 --regid=65534 --clear-groups "$work/pathctl" import --dry-run
node be2iscsi
refused "import changes nothing if a login cannot be imported" "cannot import a required login" 1 import
refused "the hint for an offload login names --keep-iscsid and the how-to" "use --keep-iscsid.*hardware.md" 1 import
node tcp
printf '%s\n' "node.session.queue_depth = 64" "node.session.cmds_max = 128" "node.leading_login = Yes" >>"$work/etc/iscsi/nodes/disks/192.0.2.1,3260"
settings_in_report() { import --dry-run "$@" | grep -oE 'queue_depth|cmds_max|leading_login' | sort -u | xargs; }
equals "the report has only what is skipped or changes behaviour" "$(settings_in_report)" "cmds_max leading_login"
equals "with --json, it has every setting" "$(settings_in_report --json)" "cmds_max leading_login queue_depth"
check "import --files-only imports a TCP login" import --files-only
rm -r "$work/etc/iscsi/nodes"
refused "import --files-only fails if it would drop an imported login" "would remove logins" 1 import --files-only
equals "the imported login remains in its file" "$(logins)" 1
check "import --files-only --force drops the login" eval 'import --files-only --force && [ "$(logins)" = 0 ]'
node tcp
echo "iscsid.service active" >"$work/etc/pathd/import/services"
check "import --files-only does not declare the logins again after a migration" eval 'import --files-only && [ "$(logins)" = 0 ]'
chap_options() { sed -n '/^\[chap\]/,/^$/s/ = yes//p' "$work/etc/pathd/conf.d/00-import.conf" | sort | xargs; }
for secret in short longer-than-sixteen-bytes; do
	node tcp
	printf '%s\n' "node.session.auth.username = host" "node.session.auth.password = $secret" >>"$work/etc/iscsi/nodes/disks/192.0.2.1,3260"
	import --files-only >/dev/null
	equals "$secret: the options for the secret of the first import are set" "$(chap_options)" "allow-none allow-short-secret"
done
rm "$work/etc/iscsi/initiatorname.iscsi"
refused "import --files-only fails if it would drop the initiator name" "would remove logins or their settings" 1 import --files-only
[ -z "${scenario_failed:-}" ]
