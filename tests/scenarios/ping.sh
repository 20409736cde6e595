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
login-timeout = 5min
CONF
refused "ping prints the response time and source address" "^$portal responded in [0-9.]+ ms, from 127.0.0.1:[0-9]+" 0 ctl ping "$portal"
refused "ping --count 2 reports two responses" "2 of 2 pings" 0 ctl ping "$portal" --count 2
equals "ping leaves no portal or session" "$(ctl portal list --names)$(ctl session list --names)" ""
fails_with "ping fails on an interface that does not exist" interface-not-found:nowhere0 ctl ping "$portal" --from nowhere0
fails_with "ping reports a refused connection" connection-refused:127.0.0.1:1 ctl ping 127.0.0.1:1
refused "ping rejects an invalid port" "port" 1 ctl ping 127.0.0.1:70000
refused "ping rejects --count 0" "--count" 2 ctl ping "$portal" --count 0
tgt --op new --mode account --user bob --password secret-of-bob
tgt --op bind --mode account --user bob
check_json "a rejected login counts as a response" 0 '.time_us > 0 and .login_error != null' ctl ping "$portal"

kill -STOP "$tgtd_pid"
refused "--timeout reports that the request is still running in pathd" "after 3 s; pathd is still processing" 1 ctl ping "$portal" --timeout 3s
end_pathd # while this ping is in progress
start_pathd - <<CONF
[session]
login-timeout = 1s
CONF
fails_with "ping times out if the portal connects but does not respond" target-unresponsive ctl ping "$portal"
kill -CONT "$tgtd_pid"
