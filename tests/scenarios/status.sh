#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# `pathctl status` must report missing objects, including those that were unavailable when the daemon started.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd tgtadm jq

truncate -s 64M "$work/disk.img"
start_tgtd 2 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1
start_proxy "${tgt_ports[@]}" || exit 1
down_pattern="portal 127.0.0.1:${proxy_ports[1]}: .*[0-2][0-9]:[0-5][0-9].*map .* 1 of 2 paths \|"
is_state() { [ "$(ctl status --json | jq -r .state)" = "$1" ]; }

start_pathd - <<CONF
[session]
path-timeout = 500ms
reconnect-max = 1s
CONF
check "persistent login creates a map" attach "${proxy_ports[@]}" --persistent
check "status --check succeeds with all paths up" wait_until 5 ctl status --check
refused "status --check prints ok with performance data" "^pathd ok: .* \| maps_ok=1;;;0;1 paths_usable=2;;;0;2$" 0 ctl status --check

run_dir_findings() { ctl doctor --json | jq '[.findings[] | select(.level != "ok" and (.what | endswith("/run")))] | length'; }
equals "doctor finds no problem with the run directory" "$(run_dir_findings)" 0
chmod o+w "$work/run"
equals "doctor reports a world-writable run directory" "$(run_dir_findings)" 1
chmod o-w "$work/run"

check_json "what-if reports a loss of redundancy" 0 '.maps[0] | .loses == "redundancy" and .paths == 2 and .paths_left == 1' \
	ctl what-if "127.0.0.1:${proxy_ports[1]}"
check_json "what-if reports the loss of all paths" 1 '.maps[0].loses == "all"' ctl what-if 127.0.0.1
check_json "what-if reports the loss of all paths" 1 '.maps[0].loses == "all"' ctl what-if lo
refused "what-if fails for an unused interface" "^pathctl: .*none0" 1 ctl what-if none0

twice() { # ARGUMENT…: pathctl arguments
	check_json "$1 $2 reports a change" 0 "$unchanged | not" ctl "$@"
	check_json "$1 $2 reports no change when repeated" 0 "$unchanged" ctl "$@"
}
(umask 077 && printf target-secret >"$work/secret")
twice target add "$iqn-other" 127.0.0.1:1
twice target add "$iqn-other" 127.0.0.1:1,2
twice target add "$iqn-other" 127.0.0.1:1,2 --secret-file "$work/secret"
twice target add "$iqn-other" 127.0.0.1:1,2 --no-auth
store_twice() { # NAME ARGUMENT…: login arguments
	check_json "$1 is stored" 0 "$unchanged | not" ctl login --persistent-only "${@:2}"
	check_json "$1 is unchanged when stored again" 0 "$unchanged" ctl login --persistent-only "${@:2}"
}
store_twice "a login" "$iqn-other"
store_twice "a login option" "$iqn-other" --queue-depth 8
check "logout --persistent-only succeeds" ctl logout --persistent-only "$iqn-other"
store_twice "an option of an active login" "$iqn" --queue-depth 8
twice node set --target-secret-file "$work/secret"
twice node set --no-target-secret
twice node set --node-id 7
twice node set --name "$iqn-node"
twice map rename "$map" renamed
fails_with "map rename fails for an unknown map" map-not-found:mistyped ctl map rename mistyped renamed
check "map rename restores the original name" ctl map rename renamed "$map"
twice path fail 1:1
check "path reinstate makes the path usable" eval 'ctl path reinstate 1:1 && wait_until 10 has_usable "$map" 2'
check_json "path reinstate reports no change when repeated" 0 "$unchanged" ctl path reinstate 1:1

check "lun detach --map-only succeeds" ctl lun detach --map-only "$map"
check_json "status reports the removed map as a problem" 1 ".problems[0] | .what == \"map $map\" and .code == 19" \
	ctl status --check # ENODEV
check "rescan succeeds after lun detach --map-only" ctl rescan --all
check "status is ok after the rescan" ctl status --check

proxy p1 down >/dev/null
check "one portal down: status is degraded" wait_until 5 is_state degraded
refused "one portal down: status reports the portal" "^pathd degraded: $down_pattern" 1 ctl status --check
end_pathd
start_pathd
check "restart with one portal down: one path is usable" wait_until 5 has_usable "$map" 1
check "restart with one portal down: status is degraded" wait_until 20 is_state degraded
refused "restart with one portal down: status reports the portal" "^pathd degraded: $down_pattern" 1 ctl status --check
check_json "restart with one portal down: the total includes the missing path" 0 '.counts | [.paths_usable, .paths] == [1, 2]' ctl status
refused "restart with one portal down: map list shows 1/2 paths" "degraded +64.0 MiB +1/2" 0 ctl map list

proxy p0 down >/dev/null
end_pathd
start_pathd
check "restart with all portals down: status is failed" wait_until 20 is_state failed
wait_until 20 json_matches 0 '.problems[0].sessions | length == 2' ctl status
refused "restart with all portals down: status reports the map" "^pathd failed: target $iqn: .*map $map has no" 2 ctl status --check
check_json "restart with all portals down: the outage is the only problem" 0 '[.problems[].cause] == ["connection-refused"]' ctl status

proxy all pass >/dev/null
check "status is ok after the portals recover" wait_until 20 ctl status --check
equals "both paths are usable after the portals recover" "$(usable_paths "$map")" 2

is_retried() { ctl session list --json | jq -e 'any(.sessions[]; .state == "connecting" and .last_error != "")'; }
proxy p1 drop >/dev/null
check "login to a portal that drops all packets is retried" wait_until 30 is_retried
refused "status reports the session while it reconnects" "^portal 127.0.0.1:${proxy_ports[1]}: " 0 ctl status
proxy p1 pass >/dev/null
end_pathd
refused "status --check prints unknown without a daemon" "^pathd unknown: .*pathd.sock" 3 ctl status --check

# ---- the very first attempt ----

rm -r "$work/state"
proxy p1 blackhole >/dev/null
start_pathd - <<CONF
[session]
login-timeout = 10min
CONF
reports_degraded() { ctl status --check | grep "^pathd degraded: $1"; } # PATTERN
spawn first.log "$scenario_build/tools/pathctl" --socket "$work/run/pathd.sock" \
	login "$iqn" --no-discovery --portal "127.0.0.1:${proxy_ports[1]}"
check "status reports a first login that has no response yet" wait_until 20 reports_degraded "portal [0-9.:]*: accepts connections, but .*$iqn.* |"
end_spawned "$spawned"
kill_pathd
rm -r "$work/state"
start_pathd
spawn first.log "$scenario_build/tools/pathctl" --socket "$work/run/pathd.sock" portal add "127.0.0.1:${proxy_ports[1]}"
check "status reports a first discovery that has no response yet" wait_until 20 reports_degraded "discovery [0-9.:]*: has not responded yet"
end_spawned "$spawned"

# ---- the copy of the state database ----

name_in_copy() { grep -aohE "$iqn-name-(first|second|third)" "$work/state/pathd.db.copy"; } # any byte may follow
for word in first second; do
	ctl node set --name "$iqn-name-$word" >/dev/null
	end_pathd
	equals "the $word clean shutdown updates the database copy" "$(name_in_copy | sort -u | tail -1)" "$iqn-name-$word"
	start_pathd
done
ctl node set --name "$iqn-name-third" >/dev/null
kill_pathd
for id in 1 2; do
	start_pathd
	ctl node set --node-id $id >/dev/null
	end_pathd
done
equals "the database copy is not updated soon after a crash" "$(name_in_copy | sort -u | tail -1)" "$iqn-name-second"
