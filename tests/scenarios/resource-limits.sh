#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests that idle connections cannot lock pathctl out.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs jq python3

start_pathd
spawn idle.log python3 -c '
import signal, socket, sys
connections = [socket.socket(socket.AF_UNIX) for _ in range(300)]
for connection in connections:
    connection.connect(sys.argv[1])
print("connected", flush=True)
signal.pause()' "$work/run/pathd.sock"
check "a client opens 300 idle connections" wait_until 20 grep -qx connected "$work/idle.log"
check "pathctl still works" wait_until 30 ctl map list
