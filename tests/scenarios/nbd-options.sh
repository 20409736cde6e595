#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the [nbd] options of pathd.conf, which configure the sockets of the maps.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd nbdinfo qemu-io jq python3

truncate -s 64M "$work/disk.img"
start_tgtd 1 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1
socket_is() { [ "$(stat -c '%a %G' "$work/run/nbd/$map.sock")" = "$1" ]; }
# told FIELD: print a field of the export information that a client receives.
told() { nbdinfo --json "$(uri "$map")" | jq -r "$1"; }
# silent COUNT SECONDS: open idle connections. Print how many received the greeting and how many are still
# open after SECONDS.
silent() {
	python3 - "$work/run/nbd/$map.sock" "$1" "$2" <<-'PYTHON'
	import socket, sys, time
	path, count, seconds = sys.argv[1], int(sys.argv[2]), float(sys.argv[3])
	clients = []
	for _ in range(count):
	    client = socket.socket(socket.AF_UNIX)
	    client.settimeout(30)
	    client.connect(path)
	    if client.recv(18):
	        clients.append(client)
	time.sleep(seconds)
	living = 0
	for client in clients:
	    client.setblocking(False)
	    try:
	        living += client.recv(1) != b""
	    except BlockingIOError:
	        living += 1
	print(len(clients), living)
	PYTHON
}

# beside COUNT COMMAND…: run COMMAND while COUNT clients use the map.
beside() {
	python3 - "$work/run/nbd/$map.sock" "$@" <<-'PYTHON'
	import socket, subprocess, sys
	clients = [socket.socket(socket.AF_UNIX) for _ in range(int(sys.argv[2]))]
	for client in clients:
	    client.connect(sys.argv[1])
	    client.recv(18, socket.MSG_WAITALL)
	    client.sendall(b"\0\0\0\3IHAVEOPT\0\0\0\1\0\0\0\0")
	    client.recv(10, socket.MSG_WAITALL)
	subprocess.run(sys.argv[3:], stderr=subprocess.STDOUT)
	PYTHON
}

start_pathd
check "attach" attach "${tgt_ports[@]}"
check "by default: 0660, of the daemon's group" socket_is "660 $(id -gn)"
equals "several connections see one map" "$(told '.exports[0].can_multi_conn')" true
equals "structured replies" "$(told .structured)" true
equals "64 connections, and they have 10 s" "$(silent 64 1)" "64 64"
end_pathd
rm -rf "$work/state"

start_pathd - <<CONF
[nbd]
socket-mode = 0606
socket-group = daemon
structured-replies = no
multi-conn = no
max-clients = 2
handshake-timeout = 2000
CONF
check "attach again" attach "${tgt_ports[@]}"
check "rights and group" socket_is "606 daemon"
equals "connections do not see one map" "$(told '.exports[0].can_multi_conn')" false
equals "no structured replies" "$(told .structured)" false
equals "who chooses nothing is disconnected" "$(silent 2 4)" "2 0"
beside 2 bash -c "timeout 60 qemu-io -r -f raw -c 'read 0 4k' '$(uri "$map")'
	'$scenario_build/tools/pathctl' --socket '$work/run/pathd.sock' status" >"$work/beside.out"
check "the third connection hears why it is refused" grep "reported: .*max-clients in .nbd." "$work/beside.out"
check "the status says it" grep -E "map $map.*max-clients" "$work/beside.out"
check "and an event" has_event map-crowded "$map.*max-clients"
is_ok() { [ "$(ctl status --json | jq -r .state)" = ok ]; }
check "until there is room" wait_until 10 is_ok
check "then there is room again" nbdinfo "$(uri "$map")"
check "who has chosen stays" timeout 60 qemu-io -f raw -c "read 0 4k" -c "sleep 4000" -c "read 4k 4k" "$(uri "$map")"
check "a new name has the same rights" ctl map rename "$map" renamed
map=renamed
check "rights of the new name" socket_is "606 daemon"
end_pathd

printf '[nbd]\nsocket-group = no-such-group\n' >"$work/pathd.conf"
refused "an unknown group" "no-such-group" 1 timeout 20 "$scenario_build/pathd/pathd" \
	--config "$work/pathd.conf" --run-dir "$work/run" --state-dir "$work/state"
