#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the error handling of `pathctl import` and `pathctl leave` on a fake host with one session and one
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

mkdir -p "$work"/{bin,run/pathd,etc/iscsi,etc/pathd/conf.d,class/iscsi_session/session1,class/iscsi_host/host1/device/session1/iscsi_session/session1}
echo -1 >"$work/class/iscsi_host/host1/device/session1/iscsi_session/session1/creator"
program() { { echo '#!/bin/bash'; echo 'cd "${0%/*}"'; cat; } >"$work/bin/$1" && chmod +x "$work/bin/$1"; } # NAME: reads the script from standard input
program systemctl <<'SCRIPT'
echo "$*" >>told
case "$*" in
"is-active --quiet multipathd.service") [ ! -e no-multipathd ] ;;
"is-active --quiet pathd.service") [ -e pathd-runs ] ;;
"is-active --quiet iscsid.service") [ -e iscsid-runs ] ;;
"is-active "*) exit 3 ;;
"restart pathd.service") while [ -e slow ] && [ ! -e go ]; do sleep 0.1; done ;;
esac
SCRIPT
program pathctl <<'SCRIPT'
echo "pathctl $*" >>told
[ ! -e "no-$1" ] || exit 1
case $1 in
session)
	echo HEADING
	port=$([ -e no-iscsi ] && echo fc || echo 192.0.2.1:3260)
	for session in 1 2; do
		echo "$session iqn.2026-01.org.example:disks $port $([[ $4 == *device ]] && echo host1 || echo up)"
	done
	echo "3 0x5000c50000000001 fc $([[ $4 == *device ]] && echo host9 || echo up)" ;;
path) echo HEADING; [ ! -e mounted ] || echo sdb ;;
map)
	echo HEADING
	[ ! -e no-maps ] || exit 0
	[[ $4 != identity,* ]] || printf '3600a  '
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
program iscsiadm <<<'echo "iscsiadm $*" >>told; [ ! -e no-record ] || [ $# != 6 ]'
program multipathd <<<'[ "$1" != show ] || [ -e blacklisted ] || echo 3600a one'
program lsblk <<<'printf "%s\n" disk "part /mnt"'
for name in pathd iscsid udevadm; do program $name </dev/null; done

changeover() { # import|leave
	PATH=$work/bin:$PATH PATIENCE=1 unshare --mount bash -c '
		mount --bind "$1/etc" /etc && mount --bind "$1/run" /run && mount --bind "$1/class" /sys/class && exec bash "$2" "$3"
	' - "$work" "$source/tools/compat/changeover/pathd-changeover" "$1"
}
begin() { rm -f "$work/bin"/{told,go,slow,no-*,*-runs,other-map,engine,ipsec,beside,blacklisted,unmade,mounted}; touch "$work/bin/told" "${@/#/$work/bin/}"; } # FILE…
told() { grep -c -- "$1" "$work/bin/told"; } # PATTERN
is_told() { [ "$(told "$1")" != 0 ]; }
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
check "import" changeover import
equals "pathd does not go on leaving" "$(ls "$work/etc/pathd/conf.d")" ""
equals "it is enabled before the others end" "$(grep -m 1 '^enable\|^mask' "$work/bin/told")" "enable pathd.service"

begin unmade
equals "a map that is not made does not count, and is named" "$(changeover import)" "pathd has 1 sessions and 1 maps; iscsid and multipathd have ended
map two is not made yet: \`pathctl status\` says why"

begin no-iscsi
refused "ports of other transports are no sessions" "who had them has them again" 1 changeover import
begin no-maps
refused "a map that pathd does not take is given back" "who had them has them again" 1 changeover import
equals "to multipathd" "$(told '^start multipathd')" 1
begin no-maps no-multipathd
refused "where no multipathd ran" "who had them has them again" 1 changeover import
equals "none is started" "$(told '^start multipathd')" 0
begin other-map
mkdir "$work/run/pathd/claimed" && touch "$work/run/pathd/claimed/naa.600a"
refused "another map does not stand for it, and it is named" "map one: " 1 changeover import
equals "its disks are not pathd's any more" "$(ls "$work/run/pathd/claimed")" ""
begin other-map pathd-runs
refused "a pathd that had maps goes on" "and goes on" 1 changeover import
begin engine no-maps-at-all
refused "the engine plane takes nothing over" "not run with the kernel plane" 1 changeover import

begin
for session in 2 3; do
	mkdir -p "$work/class/iscsi_host/host$session"/{session,scsi_host/host} "$work/class/iscsi_session/session$session"
	ln -s "../../iscsi_host/host$session/session" "$work/class/iscsi_session/session$session/device"
	echo qla4xxx >"$work/class/iscsi_host/host$session/scsi_host/host/proc_name"
done
check "sessions of cards are nobody's to take" changeover import

begin slow
setsid bash -c "$(declare -f changeover); work=$work source=$source; changeover import" >/dev/null 2>&1 &
terminal=$!
wait_for is_told "^restart pathd"
refused "one at a time" "another .* runs" 1 changeover leave
disown $terminal
kill -HUP -- "-$terminal"
touch "$work/bin/go"
check "who closes the terminal does not end it" wait_for is_told "^pathctl map list"
wait_for flock --nonblock "$work/run/pathd-changeover" true # that import has exited

# ---- migration back ----

for what in session path; do
	begin "no-$what"
	refused "without a list of each $what nothing is given away" "pathd does not" 1 changeover leave
	equals "no session ends" "$(told logout)$(told '^restart\|^mask')" 00
done

begin
touch "$work/run/pathd/boot.log"
refused "a host that boots by pathd stays" "in the initramfs" 1 changeover leave
rm "$work/run/pathd/boot.log"

for case in "engine:engine plane" "ipsec:need IPsec" "beside:made beside it" "mounted:sdb is used as it is"; do
	begin "${case%:*}"
	refused "${case%:*}: what the others cannot go on with stays" "${case#*:}" 1 changeover leave
	equals "as it is" "$(told 'logout\|^restart\|mask')" 0
done

begin blacklisted no-multipathd
refused "a map that multipathd does not look after" "pathd has them again" 1 changeover leave
equals "keeps its sessions, and multipathd ends" "$(told 'logout --session') $(told '^mask.*multipathd')" "0 1"
begin blacklisted
changeover leave 2>/dev/null
equals "unless it ran before" "$(told '^mask.*multipathd')" 0

begin no-logout
refused "a session that is refused at the end" "pathctl leave. again" 1 changeover leave
begin iscsid-runs
check "ends at the next try" changeover leave
equals "which does nothing else" "$(told 'logout --session') $(told '^iscsiadm\|^restart')" "2 0"

begin no-record
check "leave" changeover leave
equals "a new record has as many sessions" "$(told 'nr_sessions -v 2')" 1
equals "the others are enabled before pathd is not" "$(sed -n 's/^\(en\|dis\)able //p' "$work/bin/told" | xargs)" \
	"multipathd.service iscsid.service open-iscsi.service --now pathd.service"

begin no-maps no-maps-at-all
printf '%s\n' "InitiatorName = iqn.old" >"$work/etc/iscsi/initiatorname.iscsi"
check "leave, without maps" changeover leave
equals "iscsid logs in once to a portal with two sessions" "$(told --login)" 1
equals "under pathd's name" "$(cat "$work/etc/iscsi/initiatorname.iscsi")" InitiatorName=iqn.2026-01.org.example:host
equals "a port of another transport is not logged out" "$(told 'logout --session [12]') $(told 'logout --session 3')" "2 0"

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
node iser
refused "a login that would be lost keeps the others at work" "nothing was changed: a login" 1 import
node tcp
check "one that is taken" import --files-only
rm -r "$work/etc/iscsi/nodes"
refused "stays when open-iscsi is gone" "has logins that open-iscsi has no more" 1 import --files-only
equals "in its file" "$(logins)" 1
check "unless that is meant" eval 'import --files-only --force && [ "$(logins)" = 0 ]'
[ -z "${scenario_failed:-}" ]
