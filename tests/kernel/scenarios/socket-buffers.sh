#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# pathd never sets SO_SNDBUF or SO_RCVBUF on a session. Either would disable TCP's automatic tuning, and limit the
# throughput of a long link; see `tests/bench/policies --only window`.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"

# Prints SO_BUF_LOCK for each of pathd's connections to a target. It is 0 unless a size was set.
buffer_locks() {
	python3 -S - "$pathd_pid" <<-'PYTHON'
	import ctypes, os, socket, sys
	PIDFD_GETFD, SO_BUF_LOCK = 438, 72
	process = os.pidfd_open(int(sys.argv[1]))
	for number in os.listdir(f"/proc/{sys.argv[1]}/fd"):
	    try:
	        connection = socket.socket(fileno=ctypes.CDLL(None).syscall(PIDFD_GETFD, process, int(number), 0))
	        if connection.family == socket.AF_INET and connection.getpeername()[1] == 3260:
	            print(connection.getsockopt(socket.SOL_SOCKET, SO_BUF_LOCK))
	    except (OSError, ValueError):
	        continue
	PYTHON
}

network 1
start_udev
lio_disk one 16
lio_target "$iqn" 1 one
for plane in engine kernel; do
	pathd_options=(--plane "$plane")
	start_pathd
	check "$plane: login succeeds" log_in 1
	equals "$plane: TCP chooses the buffer sizes" "$(buffer_locks)" 0
	check "$plane: the connection is dropped" ctl session drop "$(ctl session list --json | jq '.sessions[0].id')"
	check "$plane: the session logs in again" wait_until 10 json_matches 0 '.sessions[0] | .drops == 1 and .state == "up"' ctl session list
	equals "$plane: TCP also chooses them for the new connection" "$(buffer_locks)" 0
	check "$plane: logout succeeds" ctl logout "$iqn"
	end_pathd
done
