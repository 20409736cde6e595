#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests long-lived logins: the secret and the initiator name change under I/O, on the host or on the target
# first; the daemon restarts; the array starts after its hosts; five administrators log in concurrently.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd tgtadm fio jq

truncate -s 128M "$work/disk.img"
target() { tgt_closed 1 "$iqn" && tgt_lun 1 1 "$work/disk.img"; }
start_tgtd 2 && target && tgt_open 1 || exit 1
umask 077
for secret in first-secret second-secret third-secret; do
	printf %s $secret >"$work/$secret"
done
set_secret() { # SECRET: change the target's secret; existing sessions stay up
	tgt --op unbind --mode account --tid 1 --user host 2>/dev/null
	tgt --op delete --mode account --user host 2>/dev/null
	tgt_chap 1 host "$1"
}
log_in() { ctl login "$iqn" --user host --secret-file "$work/$1"; }
drop_each() { # one session at a time, so that the map always has a path
	local session logins
	for session in $(ctl session list --json | jq '.sessions[].id'); do
		logins=$(ctl session show "$session" --json | jq .session.logins)
		ctl session drop "$session" || return 1
		wait_until 20 has_reconnected "$session" "$logins" || return 1
	done
	wait_until 20 has_usable "$map" 2
}
has_reconnected() { # SESSION LOGINS
	ctl session show "$1" --json | jq -e ".session | .logins > $2 and .state == \"up\""
}

set_secret first-secret
start_pathd
check "login with CHAP creates a map" attach "${tgt_ports[@]}" --user host --secret-file "$work/first-secret"
start_traffic 120 || exit 1

set_secret second-secret
check "secret changed on the target first: login accepts the new secret" log_in second-secret
check "secret changed on the target first: the sessions reconnect" drop_each
check "secret changed on the host first: login accepts the new secret" log_in third-secret
check "secret changed on the host first: the sessions reconnect with the previous secret" drop_each
check "the session reports that it uses the previous credentials" json_matches 0 '.session | .uses_previous_credentials and .last_error != ""' ctl session show 1
set_secret third-secret
check "the sessions reconnect once the target has the new secret" drop_each
equals "the sessions report no error once the target has the new secret" "$(ctl session list --json | jq -r '[.sessions[].last_error] | join("")')" ""

name=iqn.2026-01.org.example:renamed
before=$(ctl node show --json | jq -r .name)
tgt --op bind --mode target --tid 1 -Q "$before" && tgt --op unbind --mode target --tid 1 -I ALL
check "the initiator name is changed" ctl node set --name $name
check "new name not in the target's ACL: the sessions reconnect" drop_each
equals "new name not in the target's ACL: the sessions use the old name" "$(ctl session list --json | jq -r '[.sessions[].initiator] | unique | join(" ")')" "$before"
tgt --op bind --mode target --tid 1 -Q $name && tgt --op unbind --mode target --tid 1 -Q "$before"
check "new name in the target's ACL: the sessions reconnect" drop_each
equals "new name in the target's ACL: the sessions use the new name" "$(ctl session list --json | jq -r '[.sessions[].initiator] | unique | join(" ")')" "$name"
stop_traffic "no I/O error while the secret and name change"

end_pathd
start_pathd
check "the sessions are restored after a restart" wait_until 20 has_usable "$map" 2
kill_pathd
start_pathd
check "the sessions are restored after a crash" wait_until 60 has_usable "$map" 2

check "the login is made persistent" ctl login "$iqn" --persistent
end_pathd
end_spawned "$tgtd_pid"
start_pathd
check "start without the target: its portals are reported as failed" wait_until 20 eval 'ctl portal list --json | jq -e "[.portals[].state] | all(. == \"failed\")"'
start_tgtd 2 again && target && set_secret third-secret && tgt --op bind --mode target --tid 1 -Q $name || exit 1
check "the map appears when the target starts after pathd" wait_until 60 has_usable "$map" 2
check "discovery is retried when the target starts after pathd" wait_until 60 eval 'ctl portal list --json | jq -e "[.portals[].state] | all(. == \"ok\")"'

check "logout succeeds" ctl logout "$iqn"
check "mutual CHAP is enabled on the target" tgt_chap 1 target its-first-secret outgoing
end_pathd
printf its-first-secret >"$work/theirs"
mutual_config="[chap]
target-secret-file = $work/theirs"
start_pathd - <<<"$mutual_config"
check "login with [chap] target-secret-file succeeds" log_in third-secret
check "the sessions log in again with the target secret" drop_each
equals "all sessions use mutual CHAP" "$(ctl session list --json | jq -r '[.sessions[].auth] | unique | join(" ")')" mutual_chap
end_pathd
printf its-next-secret >"$work/theirs"
start_pathd - <<<"$mutual_config"
check "target secret file changed while pathd is stopped: the sessions log in with the previous secret" \
	wait_until 20 has_usable "$map" 2
check "the session reports that it uses the previous credentials" json_matches 0 '.session | .uses_previous_credentials and .last_error != ""' ctl session show 1
check "logout of the mutual CHAP sessions" ctl logout "$iqn"
tgt --op unbind --mode account --tid 1 --user target --outgoing
end_pathd
start_pathd - </dev/null
for i in 1 2 3 4 5; do
	log_in third-secret >"$work/login.$i" 2>&1 &
	logins[i]=$!
done
failed=0
for pid in "${logins[@]}"; do
	wait "$pid" || failed=$((failed + 1))
done
equals "five concurrent logins succeed" $failed 0
equals "concurrent logins create one session per portal" "$(ctl session list --json | jq '.sessions | length')" 2

# ---- credentials that are not specified keep their values ----

rotate() { ctl login "$iqn" --secret-file "$work/$1" "${@:2}"; } # SECRET [OPTION…]
auths() { ctl session list --json | jq -r '[.sessions[].auth] | unique | join(" ")'; }
log_in_afresh() { ctl logout "$iqn" && end_pathd && clear_run_state && start_pathd && wait_until 20 has_usable "$map" 2; } # log in again without any previous session or in-memory state
printf its-first-secret >"$work/theirs"
tgt --op bind --mode account --tid 1 --user target --outgoing
check "login with a per-login target secret succeeds" rotate third-secret --user host --target-user target --target-secret-file "$work/theirs"
set_secret first-secret
check "login with only a new secret succeeds" rotate first-secret
equals "a new secret leaves the other credentials unchanged" "$(rotate first-secret --user host --target-user target \
	--target-secret-file "$work/theirs" --json | jq '[.results[] | select(.unchanged)] | length')" 2
fails_with "a new secret equal to the target's secret is rejected" invalid rotate theirs
check "logout before changing the stored login" ctl logout "$iqn"
set_secret second-secret
check "login --persistent-only accepts a new secret" rotate second-secret --persistent-only
check "the stored login succeeds with the new secret" log_in_afresh
equals "the stored login still uses mutual CHAP" "$(auths)" mutual_chap
check "login --one-way succeeds" rotate second-secret --one-way
check "node set stores a global secret" ctl node set --target-secret-file "$work/theirs"
check "the one-way login succeeds after a restart" log_in_afresh
set_secret third-secret
check "the one-way login accepts a new secret" rotate third-secret
check "the one-way login succeeds with the new secret" log_in_afresh
equals "the login remains one-way after the secret changes" "$(auths)" chap
