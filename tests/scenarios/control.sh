#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the command line: exit statuses, replies while paths hang, and access control.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd jq

truncate -s 64M "$work/disk.img"
start_tgtd 4 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1
start_proxy "${tgt_ports[@]}" || exit 1
refused "no daemon: exit status 3" "." 3 ctl status
start_pathd - <<CONF
[session]
path-timeout = 10min
login-timeout = 10min
nop-interval = 100ms
CONF
check "login creates a map" attach "${proxy_ports[@]}"
equals "event_count rejects an unknown event name" "$(event_count no-such-event)" "unknown event no-such-event"
equals "problem_count rejects an unknown name" "$(problem_count no-such-name)" "unknown event or cause no-such-name"
equals "event_count fails without a daemon" "$(pathd_run=$work/none event_count path-failed 2>/dev/null)" "cannot read the events"
refused "has_cause rejects a different cause" map-not-found 1 has_cause path-not-found '' ctl map show unknown
refused "json_matches rejects empty output" . 1 json_matches 0 true true
refused "unknown subcommand: exit status 2" "." 2 ctl map frobnicate
fails_with "unknown map: exit status 1" map-not-found:nobody ctl map show nobody
check "help succeeds" ctl help
(timeout 600 "$scenario_build/tools/pathctl" --socket "$work/run/pathd.sock" events >"$work/events.out" 2>&1) &
follower=$!
targets_pids+=("$follower")
sleep 0.3
# The timers are ten minutes long, so a reply that waited for a path would not arrive at all.
status_replies() {
	for _ in $(seq 10); do
		ctl status --json --timeout 60s | jq -e .counts || return
		sleep 0.05
	done
}
proxy all blackhole >/dev/null
check "status replies while pings are unanswered" status_replies
check "no path has timed out yet" has_usable "$map" 4
proxy all reset >/dev/null
check "all paths fail after a reset" wait_until 5 has_usable "$map" 0
check "status replies while logins are unanswered" status_replies
proxy all pass >/dev/null
check "all paths recover" wait_until 10 has_usable "$map" 4
wait_until 5 grep -q path "$work/events.out"
kill "$follower" 2>/dev/null
wait "$follower" 2>/dev/null
check "pathctl events shows path events" grep -q path "$work/events.out"
check "the log uses the new name of a renamed state" grep -q 'up -> reconnecting' "$work/pathd.log"
check "--json has the same name for that state" has_event session-lost '"to":"reconnecting"'
if [ -n "$(getent passwd nobody)" ]; then
	chmod 755 "$work" "$work/run"
	chmod 666 "$work/run/pathd.sock"
	fails_with "an unprivileged user cannot make changes" not-in-group \
		setpriv --reuid=nobody --regid=nogroup --clear-groups "$scenario_build/tools/pathctl" --socket "$work/run/pathd.sock" path fail 0:1
	fails_with "an unprivileged user cannot read the status by default" not-in-group \
		setpriv --reuid=nobody --regid=nogroup --clear-groups "$scenario_build/tools/pathctl" --socket "$work/run/pathd.sock" status
else
	echo "skip an unprivileged user cannot make changes: the user nobody"
fi
refused "a second daemon with the same run directory does not start" "$work/run" 1 "$scenario_build/pathd/pathd" --config "$work/pathd.conf" \
	--run-dir "$work/run" --state-dir "$work/state"
