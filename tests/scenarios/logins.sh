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
		wait_until 20 came_back "$session" "$logins" || return 1
	done
	wait_until 20 has_usable "$map" 2
}
came_back() { # SESSION LOGINS
	ctl session show "$1" --json | jq -e ".session | .logins > $2 and .state == \"up\""
}

set_secret first-secret
start_pathd
check "attach with CHAP" attach "${tgt_ports[@]}" --user host --secret-file "$work/first-secret"
start_traffic 120 || exit 1

set_secret second-secret
check "a secret that the target has already" log_in second-secret
check "counts from the next login on" drop_each
check "a secret that the target does not have yet" log_in third-secret
check "hinders no login" drop_each
check "and the session says so" json_matches 0 '.session | .former and .last_error != ""' ctl session show 1
set_secret third-secret
check "until the target has it" drop_each
equals "and all is well" "$(ctl session list --json | jq -r '[.sessions[].last_error] | join("")')" ""

name=iqn.2026-01.org.example:renamed
before=$(ctl node show --json | jq -r .name)
tgt --op bind --mode target --tid 1 -Q "$before" && tgt --op unbind --mode target --tid 1 -I ALL
check "the node gets another name" ctl node set-name $name
check "which the target does not know yet" drop_each
equals "and so it is the old one there" "$(ctl session list --json | jq -r '[.sessions[].initiator] | unique | join(" ")')" "$before"
tgt --op bind --mode target --tid 1 -Q $name && tgt --op unbind --mode target --tid 1 -Q "$before"
check "until the target knows it" drop_each
equals "and then the new one" "$(ctl session list --json | jq -r '[.sessions[].initiator] | unique | join(" ")')" "$name"
stop_traffic "no I/O error all the while"

end_pathd
start_pathd
check "a daemon that is started again logs in as before" wait_until 20 has_usable "$map" 2
kill_pathd
start_pathd
check "one that was killed, too" wait_until 60 has_usable "$map" 2

check "a login for each start" ctl login "$iqn" --persistent
end_pathd
end_spawned "$tgtd_pid"
start_pathd
check "a host without its storage waits" wait_until 20 eval 'ctl portal list --json | jq -e "[.portals[].state] | all(. == \"failed\")"'
start_tgtd 2 again && target && set_secret third-secret && tgt --op bind --mode target --tid 1 -Q $name || exit 1
check "the storage comes, and with it the map" wait_until 60 has_usable "$map" 2
check "and its portals are asked" wait_until 60 eval 'ctl portal list --json | jq -e "[.portals[].state] | all(. == \"ok\")"'

check "logout" ctl logout "$iqn"
check "the target proves itself" tgt_chap 1 target its-first-secret outgoing
end_pathd
printf its-first-secret >"$work/theirs"
proof="[chap]
target-secret-file = $work/theirs"
start_pathd - <<<"$proof"
check "a login asks for that" log_in third-secret
equals "of each session" "$(ctl session list --json | jq -r '[.sessions[].auth] | unique | join(" ")')" mutual_chap
end_pathd
printf its-next-secret >"$work/theirs"
start_pathd - <<<"$proof"
check "what it proves changes in the file while no daemon runs: it is let in as before" \
	wait_until 20 has_usable "$map" 2
check "and the session says so" json_matches 0 '.session | .former and .last_error != ""' ctl session show 1
check "logout of that" ctl logout "$iqn"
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
equals "five logins at once succeed" $failed 0
equals "and make one session for each portal" "$(ctl session list --json | jq '.sessions | length')" 2

# ---- credentials that are not specified keep their values ----

rotate() { ctl login "$iqn" --secret-file "$work/$1" "${@:2}"; } # SECRET [OPTION…]
auths() { ctl session list --json | jq -r '[.sessions[].auth] | unique | join(" ")'; }
anew() { ctl logout "$iqn" && end_pathd && start_pathd && wait_until 20 has_usable "$map" 2; } # log in again without any previous session or in-memory state
printf its-first-secret >"$work/theirs"
tgt --op bind --mode account --tid 1 --user target --outgoing
check "a secret of the target for this login" rotate third-secret --user host --target-user target --target-secret-file "$work/theirs"
set_secret first-secret
check "a new secret alone" rotate first-secret
equals "leaves the rest as it was" "$(rotate first-secret --user host --target-user target \
	--target-secret-file "$work/theirs" --json | jq '[.results[] | select(.unchanged)] | length')" 2
fails_with "and must not be the target's" invalid rotate theirs
check "logged out" ctl logout "$iqn"
set_secret second-secret
check "so it is for a login that is only stored" rotate second-secret --persistent-only
check "which gets in" anew
equals "and has the target prove itself" "$(auths)" mutual_chap
check "that ends on purpose" rotate second-secret --one-way
check "a secret for all targets" ctl chap set --secret-file "$work/theirs"
check "logged in anew" anew
set_secret third-secret
check "one more secret" rotate third-secret
check "gets in" anew
equals "and is one way still" "$(auths)" chap
