#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the [nbd] options of pathd.conf, which configure the sockets of the maps.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd nbdinfo qemu-io jq python3

truncate -s 64M "$work/disk.img"
start_tgtd 1 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1
socket_is() { [ "$(stat -c '%a %G' "$work/run/nbd/$map.sock")" = "$1" ]; }
# export_field FIELD: print a field of the export information that a client receives.
export_field() { nbdinfo --json "$(uri "$map")" | jq -r "$1"; }
# idle_connections COUNT SECONDS: open idle connections. Print how many received the greeting and how many are still
# open after SECONDS.
idle_connections() {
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
	still_open = 0
	for client in clients:
	    client.setblocking(False)
	    try:
	        still_open += client.recv(1) != b""
	    except BlockingIOError:
	        still_open += 1
	print(len(clients), still_open)
	PYTHON
}

# with_clients COUNT COMMAND…: run COMMAND while COUNT clients use the map.
with_clients() {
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
check "login creates a map" attach "${tgt_ports[@]}"
check "default: only the daemon's user can open the socket" socket_is "600 $(id -gn)"
equals "default: multi-conn is advertised" "$(export_field '.exports[0].can_multi_conn')" true
equals "default: structured replies are enabled" "$(export_field .structured)" true
equals "default: 64 idle connections are accepted and stay open" "$(idle_connections 64 1)" "64 64"
end_pathd
rm -rf "$work/state"

start_pathd - <<<$'[nbd]\nsocket-group = daemon'
check "login creates a map with a socket-group" attach "${tgt_ports[@]}"
check "that group can open the socket" socket_is "660 daemon"
end_pathd
rm -rf "$work/state"

start_pathd - <<CONF
[nbd]
socket-mode = 0606
socket-group = daemon
CONF
check "login creates a map with [nbd] options set" attach "${tgt_ports[@]}"
check "socket-mode and socket-group are applied" socket_is "606 daemon"
equals "an idle client is disconnected after 10 s" "$(idle_connections 2 12)" "2 0"
ulimit -n 4096
with_clients 1024 bash -c "timeout 60 qemu-io -r -f raw -c 'read 0 4k' '$(uri "$map")'
	'$scenario_build/tools/pathctl' --socket '$work/run/pathd.sock' status" >"$work/beside.out"
check "client limit: a further client receives the reason for its rejection" grep "reported: .*1024 clients" "$work/beside.out"
check "client limit: status reports the limit" grep -E "map $map.*1024 clients" "$work/beside.out"
check "client limit: a map-client-limit event is raised" has_event map-client-limit "$map.*1024 clients"
is_ok() { [ "$(ctl status --json | jq -r .state)" = ok ]; }
check "client limit: status is ok after the clients disconnect" wait_until 10 is_ok
check "client limit: a new client is accepted again" nbdinfo "$(uri "$map")"
check "the handshake timeout does not apply after the handshake" timeout 60 qemu-io -f raw -c "read 0 4k" -c "sleep 12000" -c "read 4k 4k" "$(uri "$map")"
check "map rename succeeds" ctl map rename "$map" renamed
map=renamed
check "the renamed socket has the same mode and group" socket_is "606 daemon"
end_pathd

printf '[nbd]\nsocket-group = no-such-group\n' >"$work/pathd.conf"
refused "pathd does not start with an unknown socket-group" "no-such-group" 1 timeout 20 "$scenario_build/pathd/pathd" \
	--config "$work/pathd.conf" --run-dir "$work/run" --state-dir "$work/state"
