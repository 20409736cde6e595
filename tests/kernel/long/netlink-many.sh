#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests many kernel sessions that are created, fail, recover and are removed together. Also tests the
# cleanup after a daemon that died while creating a session.
# Usage: netlink-many.sh [COUNT]      default 32, at most 256
kernel_memory=768
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/drive.sh"
many=${1:-32}

count() { # PATTERN N SECONDS: waits for N matching lines; the last is in $last_line
	local i
	for ((i = 0; i < $2; i++)); do
		await_line "$1" "$3" || return 1
	done
}
logged_in() { grep -l LOGGED_IN /sys/class/iscsi_session/session*/state 2>/dev/null | wc -l; }

load_modules sd_mod scsi_mod
network 4
lio_disk one 64
lio_target "$iqn" 4 one

# ---- a partially created session ----

load_modules iscsi_tcp
python3 - <<'HALF'
import socket, struct
handle = int(open("/sys/class/iscsi_transport/tcp/handle").read())
kernel = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, 8)
kernel.bind((0, 0))
body = struct.pack("=IIQIHH", 11, 0, handle, 1, 128, 32) + bytes(32)
kernel.send(struct.pack("=IHHII", 16 + len(body), 11, 0, 0, 0) + body)
HALF
equals "a session without a connection exists" "$(ls /sys/class/iscsi_session)" session1
start_drive
check "a partially created session is destroyed if its creator has exited" wait_until 5 eval '[ -z "$(ls /sys/class/iscsi_session)" ]'
send_line "found"
expect_line "the destroyed session is not listed" ' found all' 5
end_drive

# ---- many sessions ----

start_drive
mark
for ((i = 0; i < many; i++)); do echo "attach $i $((i % 4 + 1))"; done >&"$drive_in"
check "$many sessions are created" count ' attached ' $many 60
within "the sessions are created in time" "$(since)" $((many * 83)) # 128 in 10.6 s
equals "all sessions are logged in" "$(logged_in)" $many
for ((i = 0; i < many; i++)); do echo "keep $i $((i % 4 + 1))"; done >&"$drive_in"
mark
for k in 1 2 3 4; do fault carrier on $k; done
check "all sessions fail on carrier loss" count ' down ' $many 30
nap 1
for k in 1 2 3 4; do fault carrier off $k; done
mark
check "all sessions recover" count ' attached ' $many 40
within "the sessions recover in time" "$(since)" 20000
equals "recovery creates no additional kernel session" "$(kernel_sessions | wc -w)" $many
send_line "stats 0"
await_line ' stats 0' 5
before=${last_line##* }
nap 5
send_line "stats 0"
await_line ' stats 0' 5
echo "idle: $((${last_line##* } - before)) context switches in 5 s" >&2
kill_drive
start_drive
send_line "found"
check "all sessions are found after a restart" count ' found [0-9]+ owned running' $many 10
for sid in $(kernel_sessions); do
	mark=$(cat "/sys/class/iscsi_session/session$sid"/device/../iscsi_host/*/initiatorname)
	mark=${mark#*:*:}
	echo "adopt ${mark%:*} $sid"
done >&"$drive_in"
check "all sessions are adopted" count ' attached ' $many 30
mark
for ((i = 0; i < many; i++)); do echo "logout $i 100 end"; done >&"$drive_in"
check "all sessions log out" count ' gone ' $many 60
within "the sessions log out in time" "$(since)" 20000
equals "no kernel session is left" "$(kernel_sessions)" ""
end_drive
