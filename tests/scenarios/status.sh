#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# `pathctl status` must report missing objects, including those that were unavailable when the daemon started.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd tgtadm jq

truncate -s 64M "$work/disk.img"
start_tgtd 2 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1
start_proxy "${tgt_ports[@]}" || exit 1
away="127.0.0.1:${proxy_ports[1]} .*[0-2][0-9]:[0-5][0-9]"
is_state() { [ "$(ctl status --json | jq -r .state)" = "$1" ]; }

start_pathd - <<CONF
[session]
path-timeout = 500
reconnect-max = 1000
CONF
check "login for good" attach "${proxy_ports[@]}" --persistent
check "all is well" wait_until 5 ctl status --check
refused "monitoring hears it" "^pathd ok: .* \| maps_ok=1;;;0;1 paths_usable=2;;;0;2$" 0 ctl status --check

run_dir_findings() { ctl doctor --json | jq '[.findings[] | select(.level != "ok" and (.what | endswith("/run")))] | length'; }
equals "the doctor misses no folder of sockets" "$(run_dir_findings)" 0
chmod o+w "$work/run"
equals "and looks at the one that the daemon has" "$(run_dir_findings)" 1
chmod o-w "$work/run"

check_json "a portal would be missed" 0 '.maps[0] | .loses == "redundancy" and .paths == 2 and .paths_left == 1' \
	ctl what-if portal "127.0.0.1:${proxy_ports[1]}"
check_json "and the storage host" 1 '.maps[0].loses == "all"' ctl what-if host 127.0.0.1
check_json "and the interface" 1 '.maps[0].loses == "all"' ctl what-if nic lo
refused "another one would not" "^pathctl: .*none0" 1 ctl what-if nic none0

twice() { # ARGUMENT…: pathctl arguments
	check_json "$1 $2 changes something" 0 "$unchanged | not" ctl "$@"
	check_json "$1 $2 again changes nothing" 0 "$unchanged" ctl "$@"
}
(umask 077 && printf target-secret >"$work/secret")
twice target add "$iqn-other" 127.0.0.1:1
twice target add "$iqn-other" 127.0.0.1:1,2
twice target add "$iqn-other" 127.0.0.1:1,2 --secret-file "$work/secret"
twice target add "$iqn-other" 127.0.0.1:1,2 --no-auth
store_twice() { # NAME ARGUMENT…: login arguments
	check_json "$1 is stored" 0 "$unchanged | not" ctl login --persistent-only "${@:2}"
	check_json "$1 again changes nothing" 0 "$unchanged" ctl login --persistent-only "${@:2}"
}
store_twice "a login" "$iqn-other"
store_twice "an option of it" "$iqn-other" --queue-depth 8
check "that login is forgotten" ctl persistent remove "$iqn-other"
store_twice "an option of a session" "$iqn" --queue-depth 8
twice chap set --secret-file "$work/secret"
twice chap remove
twice node id 7
twice node set-name "$iqn-node"
twice map rename "$map" renamed
fails_with "a name that the map never had is an error" no-map:mistyped ctl map rename mistyped renamed
check "it gets its name back" ctl map rename renamed "$map"
twice path fail 1:1
check "the path is let in" eval 'ctl path reinstate 1:1 && wait_until 10 has_usable "$map" 2'
check_json "and needs that no more" 0 "$unchanged" ctl path reinstate 1:1

check "a map is removed" ctl map remove "$map"
check_json "which is no order that lasts" 1 ".problems[0] | .what == \"map $map\" and .code == 19" \
	ctl status --check # ENODEV
check "until it is found again" ctl rescan --all
check "all is well with it" ctl status --check

proxy p1 down >/dev/null
check "a portal goes" wait_until 5 is_state degraded
refused "and is named" "^pathd degraded: map $map: .*1 of 2 .*$away" 1 ctl status --check
end_pathd
start_pathd
check "it is missed after a restart, too" wait_until 5 has_usable "$map" 1
check "and the map is degraded" wait_until 20 is_state degraded
refused "with its portal" "^pathd degraded: map $map: .*1 of 2 .*$away" 1 ctl status --check
refused "and so in the list of maps" "degraded +64.0 MiB +1/2" 0 ctl map list

proxy p0 down >/dev/null
end_pathd
start_pathd
check "a map without any portal is missed" wait_until 20 is_state failed
refused "by its name" "^pathd failed: map $map: .*127.0.0.1:" 2 ctl status --check

proxy all pass >/dev/null
check "all is well when they are back" wait_until 20 ctl status --check
equals "with both paths" "$(usable_paths "$map")" 2

is_tried_again() { ctl session list --json | jq -e 'any(.sessions[]; .state == "connecting" and .last_error != "")'; }
proxy p1 blackhole >/dev/null
check "a portal that swallows all is tried again" wait_until 30 is_tried_again
refused "and its session is missed meanwhile, too" "session [0-9]+: .*$iqn.* 127.0.0.1:${proxy_ports[1]}" 0 ctl status
proxy p1 pass >/dev/null
end_pathd
refused "no daemon is unknown" "^pathd unknown: .*pathd.sock" 3 ctl status --check

# ---- the very first attempt ----

rm -r "$work/state"
proxy p1 blackhole >/dev/null
start_pathd - <<CONF
[session]
login-timeout = 600000
response-timeout = 600000
CONF
misses() { ctl status --check | grep "^pathd degraded: $1"; } # PATTERN
spawn first.log "$scenario_build/tools/pathctl" --socket "$work/run/pathd.sock" \
	login "$iqn" --unlisted --portal "127.0.0.1:${proxy_ports[1]}"
check "a login at a silent portal is missed at once" wait_until 20 misses "session [0-9]*: .*$iqn.* [0-9.:]* |"
end_spawned "$spawned"
kill_pathd
rm -r "$work/state"
start_pathd
spawn first.log "$scenario_build/tools/pathctl" --socket "$work/run/pathd.sock" portal add "127.0.0.1:${proxy_ports[1]}"
check "and so is its answer to a discovery" wait_until 20 misses "portal [0-9.:]*: has not answered yet"
end_spawned "$spawned"

# ---- the copy of the state database ----

name_in_copy() { grep -aohE "$iqn-name-(first|second|third)" "$work/state/pathd.db.copy"; } # any byte may follow
for word in first second; do
	ctl node set-name "$iqn-name-$word" >/dev/null
	end_pathd
	equals "an end in order leaves a copy, the $word time" "$(name_in_copy | sort -u | tail -1)" "$iqn-name-$word"
	start_pathd
done
ctl node set-name "$iqn-name-third" >/dev/null
kill_pathd
for id in 1 2; do
	start_pathd
	ctl node id $id >/dev/null
	end_pathd
done
equals "a state that a daemon died with is not copied so soon" "$(name_in_copy | sort -u | tail -1)" "$iqn-name-second"
