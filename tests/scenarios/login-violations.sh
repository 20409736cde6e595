#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the login phase against a target that supports every CHAP algorithm, violates the protocol in various
# ways, splits its responses, never responds, or never completes the login.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs jq python3

printf 'joes-secret-123' >"$work/joe"
printf 'targets-secret-1' >"$work/target"
chmod 600 "$work"/{joe,target}
mutual=(--user joe --secret-file "$work/joe" --target-user target --target-secret-file "$work/target")
start_scripted --set chap=joe --set chap_secret=joes-secret-123 --set mutual=target \
	--set mutual_secret=targets-secret-1 || exit 1
start_pathd - <<CONF
[session]
login-timeout = 4s
CONF
check "target add succeeds" ctl target add "$attach_target" "127.0.0.1:${scripted_ports[0]}"

log_in_and_out() { ctl login "$attach_target" "$@" && ctl logout "$attach_target"; }
cheat() { # NAME CAUSE[:PATTERN] KEY VALUE: with this script setting, the login must fail with CAUSE
	scripted set "$3" "$4" >/dev/null
	fails_with "$1" "$2" ctl login "$attach_target" "${mutual[@]}"
	scripted unset "$3" >/dev/null
	equals "$1: no session remains" "$(sessions_up)" 0
}

offers() { # COUNT: the last values of CHAP_A
	awk '$1 == "chap-offer" { print $2 }' "$work/scripted.log" | tail -"$1" | xargs
}

# NetBSD's target closes the connection if CHAP_A is a list. A network failure looks the same.
scripted set chap_close 8,6,5 >/dev/null
check "login succeeds if the target closes the connection at a list of algorithms" log_in_and_out "${mutual[@]}"
equals "the retry offers only MD5" "$(offers 2)" "8,6,5 5"
cheat "login reports the closed connection if the target then rejects MD5" connection-lost chap_algorithms '"7,8"'
equals "a closed connection does not lead to further offers" "$(offers 2)" "8,6,5 5"
scripted unset chap_close >/dev/null
scripted set chap_algorithms '"5"' >/dev/null
check "login succeeds once the target accepts the list" log_in_and_out "${mutual[@]}"
equals "the retry with MD5 has not weakened later logins" "$(offers 1)" 8,6,5

for algorithm in 5 6 7 8; do
	scripted set chap_algorithms "\"$algorithm\"" >/dev/null
	check "mutual CHAP, algorithm $algorithm" log_in_and_out "${mutual[@]}"
done
scripted set chap_algorithms '"5,6,7,8"' >/dev/null
cheat "login fails if the connection closes after a stronger algorithm was accepted" connection-lost chap_close all
equals "MD5 is not offered after a stronger algorithm was accepted" "$(offers 1)" 8
scripted set chap_base64 true >/dev/null
scripted set chap_challenge_bytes 1024 >/dev/null
check "a 1024-byte CHAP challenge in base64 is accepted" log_in_and_out "${mutual[@]}"
cheat "login fails if the target selects a CHAP algorithm that was not offered" chap-algorithms chap_force '"9"'
cheat "login fails if the target authenticates with the initiator's secret" "target-auth-failed:reflection" mutual_reflect true
cheat "login fails if the target skips mutual CHAP" target-auth-failed skip_mutual true
cheat "login fails if the target skips CHAP" target-without-chap skip_chap true
cheat "login fails if the target uses the wrong secret" 'target-auth-failed:CHAP response is wrong' mutual_secret another-secret-1
scripted set mutual_secret targets-secret-1 >/dev/null
cheat "login fails if the negotiation never completes" 'redirect-loop:16 Login Requests' login loop
cheat "login times out if the target does not respond" target-unresponsive login stall
cheat "login status 0x0203 is reported as not found" login-not-found:0x0203 login "status 0x0203"
cheat "login status 0x0302 is reported as out of resources" login-no-resources:0x0302 login "status 0x0302"
scripted set login cbit >/dev/null
check "Login Responses split with the C bit are accepted" log_in_and_out "${mutual[@]}"
scripted set login normal >/dev/null
check "a normal login succeeds after the failures" log_in_and_out "${mutual[@]}"

# The deviations of iESP.
port=${scripted_ports[0]}
scripted unset chap >/dev/null
scripted set MaxRecvDataSegmentLength 268435456 >/dev/null
scripted set security_keys '{"ErrorRecoveryLevel": "0"}' >/dev/null
scripted portal "$port" advertise "[127.0.0.1]:$port" >/dev/null
check "target remove succeeds" ctl target remove "$attach_target"
check "an oversized length, an early parameter and IPv4 in brackets are accepted" attach "$port"

if grep -qE "joes-secret|targets-secret" "$work/pathd.log"; then
	not_ok "the log contains no secret" "$(grep -m1 -oE '.{20}(joes|targets)-secret' "$work/pathd.log")"
else
	ok "the log contains no secret"
fi
