#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests `pathctl bind`: maps that services need are bound, reported while they are missing, and waited for,
# even across daemon restarts.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs jq python3

says() { # NAME PATTERN COMMAND…
	refused "$1" "$2" 0 "${@:3}"
}
bound() { ctl bind list --json | jq -r '[.volumes[] | .name + " " + .state] | sort | join(", ")'; }
waiter() { # NAME ARGUMENT…: sets $spawned
	spawn "$1.log" "$scenario_build/tools/pathctl" --socket "$work/run/pathd.sock" --timeout 600 "${@:2}"
}

start_scripted --lun 0=base,8388608 --lun 5=five,8388608 || exit 1
target=$attach_target
refused "without a daemon waiting ends" "pathd.sock" 3 ctl wait data --timeout 1
waiter one wait data
one=$spawned
start_pathd
check_json "nothing is bound: nothing is waited for" 0 '.volumes == []' ctl bind wait
check_json "a map that nobody knows is missing" 1 '.volumes[0] | .state == "missing" and .identity == ""' \
	ctl wait data --timeout 1
check "log in" attach "${scripted_ports[0]}" || exit 1
check "who began before the daemon waits still" kill -0 "$one"
ctl map rename mpath0 data
check "until his map is there" wait "$one"
wwid=$(ctl wait data --json | jq -r '.volumes[0].identity')
check "a WWID may have capitals, as on a label" ctl wait "${wwid^^}"
check "for other commands, too" ctl map show "${wwid^^}"
check_json "a name may not" 1 '.volumes[0] | .state == "missing" and .identity == ""' ctl wait DATA --timeout 1

# ---- binding ----

fails_with "a mistyped name is not bound" 'no-map:date.*data' ctl bind add date
refused "nor is no name" "--all" 2 ctl bind add
says "a map that would not come back is told" "data: bound; but no persistent login" ctl bind add data
check_json "again: nothing changed" 0 "$unchanged" ctl bind add data
ctl login "$target" --persistent >/dev/null
equals "all: the other one" "$(ctl bind add --all --json | jq -r '.results[].what')" mpath1
check_json "again: nothing changed" 0 '.results == []' ctl bind add --all
ctl map rename mpath1 logs
equals "a binding follows its unit" "$(bound)" "data ready, logs ready"
check_json "both are there" 0 '[.volumes[].state] == ["ready", "ready"]' ctl bind wait
says "the status is content" "ok" ctl status --check

# ---- missing ----

check "one goes" ctl unit detach logs
equals "it is missing" "$(bound)" "data ready, logs missing"
check_json "waiting fails, and says why" 1 'any(.volumes[]; .name == "logs" and .state == "missing" and .reason != "")' \
	ctl bind wait --timeout 1
equals "of this one only" "$(ctl bind wait --timeout 1 2>&1 | grep -c '^pathctl: ')" 1
check_json "the status misses it" 2 '.counts.maps_absent == 1 and .problems[0].what == "map logs"' ctl status --check --timeout 120
waiter all bind wait
all=$spawned
kill_pathd
start_pathd
check "the other one is back after a crash" ctl wait data
equals "both are bound still" "$(bound)" "data ready, logs missing"
check "who waited before waits still" kill -0 "$all"
check "it comes" ctl unit attach "$(ctl bind list --json | jq -r '.volumes[] | select(.name == "logs") | .identity')"
check "and he goes on" wait "$all"
path=$(ctl map show logs --json | jq -r '.paths[0].name')
ctl path fail "$path" --force
check_json "a map without a path is not ready" 1 '.volumes[0] | .state == "missing" and .identity != ""' ctl wait logs --timeout 1
ctl path reinstate "$path"

# ---- removing a binding ----

check_json "a binding ends" 0 "$unchanged | not" ctl bind remove data
check_json "again: nothing changed" 0 "$unchanged" ctl bind remove data
fails_with "a mistyped name is told what is bound" no-map:logs ctl bind remove log
end_pathd
start_pathd
equals "also after a restart" "$(ctl bind list --names)" logs
check "a bound map is forgotten" eval 'ctl wait data && ctl wait logs && ctl unit detach logs && ctl map forget logs'
end_pathd
start_pathd
check "its unit comes as a new one" ctl wait mpath0
equals "which is not bound" "$(ctl bind list --names)" ""
ctl bind add --all >/dev/null
check "all bindings end" ctl bind remove --all
check_json "again: nothing changed" 0 '.results == []' ctl bind remove --all

# ---- at boot ----

# A fake daemon that replies twice as the early-boot instance, then as its successor.
cat >"$work/early.py" <<'PYTHON'
import json, socket, sys
early = {"error": "org.pathd.Busy", "parameters": {"reason": "early", "cause": "early-daemon"}}
server = socket.socket(socket.AF_UNIX)
server.bind(sys.argv[1])
server.listen()
for answer in early, early, {"parameters": {"volumes": [{"name": "data", "state": "ready"}]}}:
    with server.accept()[0] as client:
        client.recv(4096)
        client.sendall(json.dumps(answer).encode() + b"\0")
PYTHON
spawn early.log python3 "$work/early.py" "$work/early.sock"
check_json "the early daemon is waited out" 0 '.volumes | length == 1' "$scenario_build/tools/pathctl" --socket "$work/early.sock" bind wait
