#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A host follows changes of its files and of an array with several targets, across reloads and boots.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd tgtadm jq qemu-io

add_target() { # TID: a target with one LUN, open to every initiator
	truncate -s 32M "$work/disk$1.img" && tgt_closed "$1" "$iqn-$1" && tgt_lun "$1" 1 "$work/disk$1.img" && tgt_open "$1"
}
describe() { printf '%s\n' "$@" >"$work/pathd.conf"; } # LINE…
reboot_host() { end_pathd; rm -rf "$work/run"; start_pathd; }
targets() { ctl session list --json | jq -r '[.sessions[].target[-1:]] | sort | join("")'; }
has_targets() { [ "$(targets)" = "$1" ]; }
has_clients() { [ "$(map_field "$1" stats.clients)" = "$2" ]; } # MAP N
stored_logins() { ctl persistent list --json | jq '.records | length'; }
converges() { # NAME TARGETS: the dry run predicts a change, and a second reload makes none
	local before
	before=$(targets)
	check_json "$1: the dry run predicts a change" 0 .changed ctl reload --dry-run
	equals "$1: the dry run changes nothing" "$(targets)" "$before"
	check_json "$1: the reload changes the host" 0 .changed ctl reload
	equals "$1: the sessions match" "$(targets)" "$2"
	check_json "$1: a second dry run predicts nothing" 0 '.changed == false' ctl reload --dry-run
	check_json "$1: a second reload changes nothing" 0 '.changed == false and .changes == []' ctl reload
}

start_tgtd 3 && add_target 1 || exit 1
portals=("${tgt_ports[@]/#/127.0.0.1:}")
start_pathd

# ---- targets come and go ----

describe "[portal ${portals[0]}]" "[login $iqn-1]"
converges "the first file" 1
add_target 2
describe "[portal ${portals[0]}]" "[login $iqn-1]" "[login $iqn-2]"
converges "a login to a new target" 12
describe "[portal ${portals[0]}]" "[login $iqn-1]" "typo = 1"
reboot_host
nap 2
equals "a boot with a skipped line removes nothing" "$(targets)" 12
describe "[portal ${portals[0]}]" "[login $iqn-1]"
reboot_host
equals "a deleted login does not return at boot" "$(targets) $(stored_logins)" "1 1"
describe "[portal ${portals[0]}]" "login = all"
converges "all targets" 12
add_target 3
check_json "a reload finds a further target" 0 .changed ctl reload
tgt --op unbind --mode target --tid 3 -I ALL
check_json "a discovery that omits a target changes nothing" 0 '.changed == false' ctl reload
equals "the omitted target keeps its login" "$(targets) $(stored_logins)" "123 3"
tgt_open 3
describe "[portal ${portals[0]}]" "login = all" "[portal ${portals[1]}]" "login = all"
converges "a second portal" 112233
describe "[portal ${portals[0]}]" "login = all"
check_json "the dry run predicts the logouts from a removed portal" 0 '.changes | length == 4' ctl reload --dry-run
converges "a portal is removed" 123

# ---- volumes that need their paths ----

describe "[login $iqn-1]" "${portals[@]/#/portal = }"
converges "three portals" 111
map=$(maps)
wwid=$(map_field "$map" wwid)
spawn client.log qemu-io -f raw -c 'write 0 4k' -c 'sleep 170000' "$(uri "$map")"
client=$spawned
check "a client uses the map" wait_until 10 has_clients "$map" 1
describe "[login $iqn-1]" "portal = ${portals[0]}" "portal = ${portals[1]}"
converges "one of three paths in use is removed" 11
describe "[login $iqn-1]" "portal = ${portals[2]}"
converges "all paths in use are replaced" 1
describe "[login $iqn-1]" "portal = 127.0.0.1:1"
exits "the last working path is not replaced by a dead one" 1 ctl reload
check "the map in use keeps that path" has_usable "$map" 1
describe "[login $iqn-1]" "portal = ${portals[2]}" "[map $wwid]" "required = yes"
converges "a required map" 1
fails_with "a command cannot undo that" set-by-configuration ctl require remove "$map"
end_spawned "$client"
check "the client disconnects" wait_until 10 has_clients "$map" 0
describe "[map $wwid]" "required = yes"
check_json "a required map keeps its undeclared login" 1 '.changed == false' ctl reload
refused "the status reports that" "no longer in the configuration" 0 ctl status
reboot_host
check "it also returns at boot" wait_until 10 has_usable "$map" 1
describe ""
converges "the map is no longer required" ""

# ---- mistakes ----

describe "[portal ${portals[0]}]" "[login $iqn-1]" "[map $map]" "no-path = fail" "[map naa.${wwid#?}]" "required = yes"
check_json "a reload suggests the WWID for a name and for another prefix" 0 \
	"[.warnings[].reason | endswith(\"did you mean $wwid\")] == [true, true]" ctl reload
refused "the status reports the required section" "required by pathd.conf:5, but missing" 0 ctl status
exits "pathctl wait fails for it" 1 ctl wait --timeout 1s
mkdir -p "$work/root/etc/"{pathd,iscsi}
cp "$work/pathd.conf" "$work/root/etc/pathd"
echo "InitiatorName=iqn.2026-01.org.example:other" >"$work/root/etc/iscsi/initiatorname.iscsi"
refused "doctor names the section" "warning: .map $map. in pathd.conf:3" 1 ctl doctor --root "$work/root"
refused "doctor reports another name in initiatorname.iscsi" "warning: initiator name" 1 ctl doctor --root "$work/root"
describe "[login $iqn-1]" "secret-file = /root/no-such-secret"
refused "a secret file in /root gets an explanation" "pathd.service cannot see /root" 1 ctl reload --dry-run
describe ""
converges "an empty file" ""

# ---- commands ----

for command in "portal remove 192.0.2.1" "isns remove 192.0.2.1" "target remove $iqn-9" "logout $iqn-9 --persistent"; do
	# shellcheck disable=SC2086 # a command with its arguments
	check "$command succeeds without that object" ctl $command
done
fails_with "login --all fails without a target" target-not-found ctl login --all
check "a portal is added" ctl portal add "${portals[0]}"
check "another one is added" ctl portal add "${portals[1]}"
check_json "login --all PORTAL prints the devices" 0 '.devices | length == 3' ctl login --all "${portals[0]}" --portal "${portals[0]}"
equals "it has logged in to each target" "$(targets)" 123
check "login --all uses all portals" ctl login --all
equals "each target has both" "$(targets)" 112233
check "all sessions are logged out" ctl logout --all

# ---- secrets ----

tgt_chap 1 host first-secret-0001
(umask 077; echo first-secret-0001 >"$work/first"; echo second-secret-002 >"$work/second")
log_in_with() { ctl login "$iqn-1" --persistent --user host --secret-file "$work/$1"; } # FILE
exits "a first login with a wrong secret fails" 1 log_in_with second
equals "it is neither stored nor retried" "$(stored_logins) $(targets)" "0 "
check "the right secret works" log_in_with first
check "a new secret is stored before the array has it" log_in_with second
check "a shutdown logs out" ctl logout --all
reboot_host
check "the volume returns with the previous secret" wait_until 10 has_usable "$map" 2
end_pathd
