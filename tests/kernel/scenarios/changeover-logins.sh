#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A host has an automatic login and a platform's manual one under iscsid and multipathd. The first messages recommend
# `pathctl import`. After the import, each login keeps its startup mode and credentials, and iscsiadm can change it.
# The removal of the package restores the original daemons.
. "$(dirname "$0")/../lib.sh" "$@"
needs multipathd iscsid
. "$kernel_lib/services.sh"
automatic=$iqn-automatic manual=$iqn-manual
adm() { "$scenario_build/tools/iscsiadm" "$@"; }
targets_of() { ctl "$1" list --output target | sed 1d | xargs; } # NOUN
has_usable_paths() { [ "$(ctl status --json | jq .counts.paths_usable)" = "$1" ]; }

network 2
start_udev
lio_disk one 16
lio_disk two 16
lio_target "$automatic" 2 one
lio_target "$manual" 2 two
lio_chap 1 host-user initiator-secret
lio_chap 2 host-user initiator-secret
PEER=debian
start_initiator
iscsiadm -m discovery -t st -p 10.0.1.2 >/dev/null
iscsiadm -m node -T "$automatic" -o update -n node.startup -v automatic
iscsiadm -m node -T "$manual" -o update -n node.session.auth.username -v host-user -n node.session.auth.password -v initiator-secret
check "iscsid logs in" iscsiadm -m node -L all
check "multipathd creates two maps" wait_until 30 eval 'has_active mpatha 2 && has_active mpathb 2' || exit
settle

# ---- the first messages ----

refused "doctor recommends the import" "^problem: multipathd: .*pathctl import" 1 ctl doctor
refused "the daemon refuses to start, and recommends the import" "pathctl import" 4 timeout 30 pathd --plane kernel
systemctl mask --now multipathd.service
mkdir -p /etc/pathd/conf.d
printf '%s\n' '[claim]' 'exclude = */*' >/etc/pathd/conf.d/exclude.conf # otherwise pathd would adopt the maps
systemctl start pathd.service
check "status reports the maps that no daemon manages" wait_until 20 has_problem conflicting-service "map mpath.*pathctl import"
systemctl stop pathd.service
rm /etc/pathd/conf.d/exclude.conf
systemctl start multipathd.service

# ---- import ----

check "import succeeds" ctl import || { cat "$work/check.out" >&2; log_on_failure; exit 1; }
check "status reports no problem after the import" wait_until 20 ctl status --check
equals "only the automatic logins are persistent" "$(targets_of persistent)" "$automatic $automatic"
equals "the configuration has a device section only for the one product" "$(grep -c '^\[device' /etc/pathd/conf.d/00-import.conf)" 1
equals "no copy of the CHAP secret is left" "$(grep -rl initiator-secret /etc/pathd)" ""
ctl doctor --all >"$work/doctor.log"
equals "doctor has no complaint about the configuration or the adopted sessions" \
	"$(grep -E '^(warning|problem): (configuration|no-path-timeout|command-timeout|recovery_tmo)' "$work/doctor.log")" ""
equals "doctor gives no advice about the stopped multipathd" "$(grep -c 'blacklist these disks' "$work/doctor.log")" 0
check "a second import of the files succeeds" ctl import --files-only
equals "a reload changes nothing after it" "$(ctl reload)" "nothing changed"
systemctl restart pathd.service
check "all paths are usable after a restart" wait_until 30 has_usable_paths 4
session=$(ctl session list "$manual" --names | head -n 1)
ctl session drop "$session" >/dev/null
has_reconnected() { [ "$(ctl session list --json | jq -r ".sessions[] | select(.id == $session) | [.logins, .state] | join(\" \")")" = "1 up" ]; }
check "a manual session reconnects with its CHAP credentials" wait_until 30 has_reconnected
check "the manual login is logged out" ctl logout "$manual"
check "a new login uses the CHAP credentials of the node record" ctl login "$manual"

# ---- a platform changes the logins ----

check "the platform detaches its volume" adm -m node -T "$manual" --logout
check "the platform deletes its node records" adm -m node -T "$manual" -o delete
check "the sessions of the volume are gone" wait_until 20 eval '[ "$(kernel_sessions | wc -w)" = 2 ]'
systemctl restart pathd.service
equals "a restart does not attach the volume again" "$(targets_of session)" "$automatic $automatic"
check "a discovery succeeds" adm -m discovery -t st -p 10.0.1.2
equals "the discovery resets the startup mode, as in open-iscsi" "$(targets_of persistent)" ""

# ---- removal without a revert ----

ln -sf "$scenario_build/tools/pathctl" /usr/bin/pathctl
ln -sf systemctl /usr/bin/deb-systemd-invoke
mkdir -p /run/systemd/system
settle
check "the package's prerm succeeds" sh "$PATHD_SOURCE/debian/pathd.prerm" remove
check "iscsid and multipathd run again" eval '! runs pathd && runs iscsid && runs multipathd'
log_on_failure
