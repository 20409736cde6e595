#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests `pathctl require`: required maps are reported while they are missing and are waited for,
# even across daemon restarts.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs jq python3

succeeds_with() { # NAME PATTERN COMMAND…
	refused "$1" "$2" 0 "${@:3}"
}
required_volumes() { ctl require list --json | jq -r '[.maps[] | .name + " " + .state] | sort | join(", ")'; }
waiter() { # NAME ARGUMENT…: sets $spawned
	spawn "$1.log" "$scenario_build/tools/pathctl" --socket "$work/run/pathd.sock" --timeout 600s "${@:2}"
}

start_scripted --lun 0=base,8388608 --lun 5=five,8388608 || exit 1
target=$attach_target
refused "wait times out without a daemon" "pathd.sock" 3 ctl wait data --timeout 1s
waiter one wait data
one=$spawned
start_pathd
check_json "wait succeeds if no map is required" 0 '.maps == []' ctl wait
check_json "wait reports an unknown map as missing" 1 '.maps[0] | .state == "missing" and .wwid == ""' \
	ctl wait data --timeout 1s
check "login creates a map" attach "${scripted_ports[0]}" || exit 1
check "a wait that started before the daemon is still running" kill -0 "$one"
ctl map rename mpath0 data
check "wait succeeds when the map appears" wait "$one"
wwid=$(ctl wait data --json | jq -r '.maps[0].wwid')
check "wait accepts an upper-case WWID" ctl wait "${wwid^^}"
check "map show accepts an upper-case WWID" ctl map show "${wwid^^}"
check_json "map names are case-sensitive" 1 '.maps[0] | .state == "missing" and .wwid == ""' ctl wait DATA --timeout 1s

# ---- binding ----

fails_with "require add rejects an unknown map and lists the existing ones" 'map-not-found:date.*data' ctl require add date
refused "require add needs a map or --all" "--all" 2 ctl require add
succeeds_with "require add warns if the map has no persistent login" "data: required, but no persistent login" ctl require add data
check_json "repeating the command reports no change" 0 "$unchanged" ctl require add data
ctl login "$target" --persistent >/dev/null
equals "require add --all adds the remaining map" "$(ctl require add --all --json | jq -r '.results[].what')" mpath1
check_json "repeating the command reports no change" 0 '.results == []' ctl require add --all
ctl map rename mpath1 logs
equals "a required map stays required after a rename" "$(required_volumes)" "data ready, logs ready"
check_json "wait reports both maps as ready" 0 '[.maps[].state] == ["ready", "ready"]' ctl wait
succeeds_with "status is ok when all required maps are ready" "ok" ctl status --check

# ---- missing ----

check "lun detach succeeds on a required map" ctl lun detach logs
equals "require list shows the detached map as missing" "$(required_volumes)" "data ready, logs missing"
check_json "wait fails with a reason for the missing map" 1 'any(.maps[]; .name == "logs" and .state == "missing" and .reason != "")' \
	ctl wait --timeout 1s
equals "wait prints an error only for the missing map" "$(ctl wait --timeout 1s 2>&1 | grep -c '^pathctl: ')" 1
check_json "status reports the missing map" 2 '.counts.maps_absent == 1 and .problems[0].what == "map logs"' ctl status --check --timeout 120s
waiter all wait
all=$spawned
kill_pathd
start_pathd
check "the other required map is restored after a crash" ctl wait data
equals "both maps are still required after a crash" "$(required_volumes)" "data ready, logs missing"
check "wait keeps waiting across a crash" kill -0 "$all"
check "lun attach restores the missing map by WWID" ctl lun attach "$(ctl require list --json | jq -r '.maps[] | select(.name == "logs") | .wwid')"
check "wait succeeds once the map is restored" wait "$all"
path=$(ctl map show logs --json | jq -r '.paths[0].name')
ctl path fail "$path" --force
check_json "wait reports a map without a usable path as missing" 1 '.maps[0] | .state == "missing" and .wwid != ""' ctl wait logs --timeout 1s
ctl path reinstate "$path"

# ---- removing a binding ----

check_json "require remove reports a change" 0 "$unchanged | not" ctl require remove data
check_json "repeating the command reports no change" 0 "$unchanged" ctl require remove data
fails_with "require remove rejects an unknown map and lists the required ones" map-not-found:logs ctl require remove log
end_pathd
start_pathd
equals "require remove persists across a restart" "$(ctl require list --names)" logs
refused "map purge of an attached LUN suggests a detach" "pathctl lun detach" 1 eval 'ctl wait logs && ctl map purge logs'
check "map purge succeeds on a required map" eval 'ctl wait data && ctl wait logs && ctl lun detach logs && ctl map purge logs'
end_pathd
start_pathd
check "the LUN of a purged map gets a new map, with a new name" ctl wait mpath2
equals "the new map is not required" "$(ctl require list --names)" ""
ctl require add --all >/dev/null
check "require remove --all succeeds" ctl require remove --all
check_json "repeating the command reports no change" 0 '.results == []' ctl require remove --all

# ---- at boot ----

# A fake daemon that replies twice as the early-boot instance, then as its successor.
cat >"$work/early.py" <<'PYTHON'
import json, socket, sys
early = {"error": "org.pathd.Busy", "parameters": {"reason": "early", "cause": "early-boot-instance"}}
server = socket.socket(socket.AF_UNIX)
server.bind(sys.argv[1])
server.listen()
for answer in early, early, {"parameters": {"maps": [{"name": "data", "state": "ready"}]}}:
    with server.accept()[0] as client:
        client.recv(4096)
        client.sendall(json.dumps(answer).encode() + b"\0")
PYTHON
spawn early.log python3 "$work/early.py" "$work/early.sock"
check_json "wait retries until the early-boot instance is replaced" 0 '.maps | length == 1' "$scenario_build/tools/pathctl" --socket "$work/early.sock" wait
