#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests Asynchronous Messages (RFC 7143, 11.9) under verified I/O: the target requests a logout, drops a
# connection or session, requests renegotiation, or reports new LUNs. No I/O may fail, and the sessions must
# recover.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs fio jq python3

scripted_portals=2 start_scripted --lun 0=unit-a,33554432 || exit 1
start_pathd - <<CONF
[session]
path-timeout = 10s
[map]
marginal-failures = 0
CONF
check "login creates a map" attach "${scripted_ports[0]}"
check "two paths are usable" wait_until 5 has_usable "$map" 2

# Count the logins made only for a write drain. Each is followed by a logout.
drain_logins() { event_count session-reinstated-elsewhere; }
logouts() { echo $(($(grep -c "^logout" "$work/scripted.log") - $(drain_logins))); } # excluding write drain logins
# NAME EVENT P1 P2 P3 LOGOUTS: send the message, then check that both sessions recover with one login each.
announced() {
	local name=$1 logouts=$6 before gone
	before=$(logins)
	gone=$(logouts)
	light_traffic 300 || return
	scripted async "$2" "$3" "$4" "$5" >/dev/null
	check "$name: both sessions log in again" wait_until 8 eval '[ "$(logins)" -ge $((before + 2)) ]'
	check "$name: both paths recover" wait_until 8 has_usable "$map" 2
	stop_traffic "$name: no I/O error"
	equals "$name: number of logouts" $(($(logouts) - gone)) "$logouts"
}
announced "logout request" 1 0 0 3 2
announced "negotiation request" 4 0 0 3 2
announced "connection dropped" 2 0 0 0 0
announced "session dropped" 3 0 0 0 0

# The message's Time2Wait delays the login, but not I/O that can use another path.
before=$(($(logins) - $(drain_logins)))
light_traffic 300 || exit 1
requested_ms=$(scripted async 3 0 2 0 | sed 's/.* at \([0-9]*\)\..*/\1/')
check "session dropped with Time2Wait 2 s: both sessions log in again" wait_until 8 eval '[ $(($(logins) - $(drain_logins))) -ge $((before + 2)) ]'
first=$(grep -E "^login" "$work/scripted.log" | sed -n "$((before + $(drain_logins) + 1))s/.* at \([0-9]*\)\..*/\1/p")
at_least "session dropped with Time2Wait 2 s: delay before the first login (ms)" $((first - requested_ms)) 1990
check "session dropped with Time2Wait 2 s: both paths recover" wait_until 8 has_usable "$map" 2
stop_traffic "session dropped with Time2Wait 2 s: I/O waits and does not fail"

scripted add 1 unit-b 16777216 >/dev/null
scripted async 0 >/dev/null
check "SCSI event: the new LUN is found" wait_until 5 eval '[ "$(maps | wc -l)" = 2 ]'

drops() { ctl session list --json | jq '[.sessions[].drops] | add'; }
before=$(drops)
scripted async 255 1 2 3 >/dev/null
sleep 0.3
check "vendor-specific event: both paths stay usable" has_usable "$map" 2
equals "vendor-specific event: no connection is dropped" "$(drops)" "$before"
