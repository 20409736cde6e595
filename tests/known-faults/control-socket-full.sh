#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: a monitoring script leaks idle connections to the control socket.
# Right result: `pathctl status` still works, because pathd closes connections that have been idle
# for several seconds.
. "$(dirname "$0")/lib/host.sh"
fails_today status=too-many-connections

start_pathd
spawn idle.log /usr/bin/python3 -c '
import socket, sys, time
connections = [socket.socket(socket.AF_UNIX) for _ in range(300)]
for connection in connections:
    connection.connect(sys.argv[1])
print("connected", flush=True)
time.sleep(100)' "$work/run/pathd.sock"
setup wait_until 3 grep -qx connected "$work/idle.log"
sleep 15
expect status "$(timeout 10 "${pathctl[@]}" status --json | jq -r ".state // .parameters.cause")" ok
finish
