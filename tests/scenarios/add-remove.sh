#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests adding portals and targets a second time, removing them, and what persists across a daemon restart.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd tgtadm jq

spelled=iqn.2026-01.org.example:VolA
folded=${spelled,,}
(umask 077 && printf first-secret >"$work/first" && printf other-secret >"$work/other")
truncate -s 16M "$work/disk.img"
start_tgtd 1 && tgt_target 1 "$spelled" && tgt_lun 1 1 "$work/disk.img" && tgt_chap 1 alice first-secret || exit 1
portal=127.0.0.1:${tgt_ports[0]}
start_pathd
crash() { kill_pathd && start_pathd; }

# ---- settings that are not specified keep their values ----

login_has() { # print the login's user, queue depth and path timeout
	ctl login "$folded" >/dev/null || return
	ctl session show "$(ctl session list --names)" --json |
		jq -r '.session | (.options | map({(.option): .value}) | add) as $has |
			"\(.chap_user) \($has["queue-depth"]) \($has["path-timeout"])"'
	ctl logout "$folded" >/dev/null
}
for what in "portal add $portal" "target add $spelled $portal"; do
	read -ra add <<<"$what"
	noun=${add[0]}
	ctl "${add[@]}" --user alice --secret-file "$work/other" --queue-depth 7 >/dev/null
	ctl "${add[@]}" --secret-file "$work/first" >/dev/null
	ctl "${add[@]}" --path-timeout 77s >/dev/null
	equals "$noun add keeps the settings that are not specified" "$(login_has)" "alice 7 77s"
	refused "$noun add with the current value reports no change" "already exists|nothing changed" 0 ctl "${add[@]}" --queue-depth 7
	ctl "${add[@]}" --queue-depth 9 --volatile >/dev/null
	crash
	equals "$noun add --volatile on a stored record: the change survives a crash" "$(login_has)" "alice 9 77s"
	ctl "${add[@]}" --no-auth >/dev/null
	fails_with "$noun add --no-auth disables CHAP" login-unauthenticated ctl login "$folded"
	ctl "$noun" remove "${add[2]}"
done

# ---- removed objects ----

crash
equals "a removed target with CHAP credentials does not reappear after a restart" \
	"$(ctl target list --all --names)$(ctl status --json | jq .counts.targets)" 0
ctl target add "$spelled-2" "$portal" && ctl target remove "$folded-2" && ctl target add "$folded-2" "$portal"
crash
check_json "the spelling of a removed target's name is not restored after a restart" 0 "$unchanged" ctl target add "$folded-2" "$portal"
fails_with "target add rejects a duplicate portal" "bad-target:$portal,2" ctl target add "$folded" "$portal" "$portal,2"
