#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A command gets no response on a working connection. pathd sends ABORT TASK, then LOGICAL UNIT RESET if
# allowed, and then closes the connection. The client must see no error.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs fio jq python3

start() { # LINE…: start pathd with these session options
	start_pathd - <<-CONF
	[session]
	command-timeout = 2s
	abort-timeout = 2s
	path-timeout = 10s
	$(printf '%s\n' "$@")
	[map]
	marginal-failures = 0
	CONF
	check "login creates a map" attach "${scripted_ports[0]}"
	check "two paths are usable" wait_until 5 has_usable "$map" 2
}
drops() { ctl session list --json | jq '[.sessions[].drops] | add'; }
tasks() { grep -cE "^task $1 " "$work/scripted.log"; } # FUNCTION

# NAME DROPS: make two commands hang under I/O.
hang_commands() {
	local name=$1 before
	before=$(drops)
	: >"$work/scripted.log"
	light_traffic 300 || return
	scripted fault 0 88 1 hang >/dev/null
	scripted fault 0 8a 1 hang >/dev/null
	check "$name: two commands get no response" wait_until 3 target_log_has 2 "^no response"
	stop_traffic "$name: no I/O error"
	check "$name: both paths are usable afterwards" wait_until 8 has_usable "$map" 2
	if [ "$2" = none ]; then
		equals "$name: no connection is dropped" $(($(drops) - before)) 0
	else
		check "$name: the connection is dropped" eval '[ $(($(drops) - '"$before"')) -ge 1 ]'
	fi
}

scripted_portals=2 start_scripted --lun 0=unit-a,33554432 || exit 1
start
hang_commands "abort succeeds" none
check "abort succeeds: ABORT TASK is sent for both commands" eval '[ "$(tasks 1)" -ge 2 ]'
scripted set abort_response 5 >/dev/null
hang_commands "abort not supported" some
scripted set abort_response none >/dev/null
hang_commands "abort times out" some
equals "no LUN reset is sent without lun-reset = yes" "$(tasks 5)" 0
end_pathd
rm -rf "$work/state"

start 'lun-reset = yes'
scripted set abort_response 255 >/dev/null
hang_commands "abort rejected, reset allowed" none
check "a LUN reset is sent after a rejected abort" eval '[ "$(tasks 5)" -ge 1 ]'
scripted set reset_response none >/dev/null
hang_commands "reset times out" some
check "reset times out: a LUN reset was sent" eval '[ "$(tasks 5)" -ge 1 ]'
