#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests that idle connections cannot lock pathctl out, and that a LUN whose WWID keeps changing cannot create
# an unlimited number of stored maps.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs jq python3

start_scripted --lun 0=volume-0,1048576 || exit 1
start_pathd - <<CONF
[claim]
max-maps-per-target = 2
CONF
check "login creates a map" attach "${scripted_ports[0]}" || exit 1
change_wwid() { scripted identity 0 "$1" && scripted attention 0 3f 03 && ctl rescan --all; } >/dev/null
maps_are() { [ "$(maps)" = "$1" ]; }
change_wwid volume-1
check "a new WWID gets a map" wait_until 20 maps_are mpath1
change_wwid volume-2
check "at the limit, the status reports the LUN" wait_until 20 has_problem lun-skipped max-maps-per-target
check "at the limit, a new WWID gets no map" wait_until 20 maps_are ""
change_wwid volume-0
check "at the limit, a known WWID gets its map" wait_until 20 maps_are mpath0
change_wwid volume-3
wait_until 20 has_problem lun-skipped max-maps-per-target
check "map purge and reload succeed" eval 'ctl map purge mpath1 && ctl reload'
check "the LUN then gets a map" wait_until 20 maps_are mpath1

spawn idle.log python3 -c '
import signal, socket, sys
connections = [socket.socket(socket.AF_UNIX) for _ in range(300)]
for connection in connections:
    connection.connect(sys.argv[1])
print("connected", flush=True)
signal.pause()' "$work/run/pathd.sock"
check "a client opens 300 idle connections" wait_until 20 grep -qx connected "$work/idle.log"
check "pathctl still works" wait_until 30 ctl map list
