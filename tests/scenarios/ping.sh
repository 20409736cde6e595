#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Pings portals: one that accepts the login, one that requires CHAP, one that hangs and one that does not exist.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs jq tgtd tgtadm

start_tgtd 1 || exit 1
tgt_target 1 "$iqn"
portal=127.0.0.1:${tgt_ports[0]}
start_pathd - <<CONF
[chap]
required = yes
[session]
login-timeout = 300000
response-timeout = 300000
CONF
refused "a portal answers" "^$portal answers in [0-9.]+ ms, from 127.0.0.1:[0-9]+" 0 ctl ping "$portal"
refused "several times" "2 of 2 answered" 0 ctl ping "$portal" --count 2
equals "nothing is kept" "$(ctl portal list --names)$(ctl session list --names)" ""
fails_with "an interface that is not there is named" no-interface:nowhere0 ctl ping "$portal" --from nowhere0
fails_with "nobody listens" nobody-listens:127.0.0.1:1 ctl ping 127.0.0.1:1
refused "what is no address" "port" 1 ctl ping 127.0.0.1:70000
refused "a count of none" "--count" 2 ctl ping "$portal" --count 0
tgt --op new --mode account --user bob --password secret-of-bob
tgt --op bind --mode account --user bob
check_json "a refusal is an answer" 0 '.time_us > 0 and .refusal != null' ctl ping "$portal"

kill -STOP "$tgtd_pid"
refused "who does not wait is told that pathd goes on" "still at it after 3 seconds" 1 ctl ping "$portal" --timeout 3
end_pathd # while this ping is in progress
start_pathd - <<CONF
[session]
login-timeout = 1000
response-timeout = 1000
CONF
fails_with "a connection alone is no answer" timed-out ctl ping "$portal"
kill -CONT "$tgtd_pid"
