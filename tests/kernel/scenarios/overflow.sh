#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Overflows the iSCSI netlink socket while pathd is stopped. pathd must recover the missed state from sysfs
# and ignore messages that do not come from the kernel.
. "$(dirname "$0")/../lib.sh" "$@"
traffic_iops=10

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_pathd
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit

# Fills the sockets of all iSCSI event listeners with messages that are not events.
cat >"$work/flood.py" <<'FLOOD'
import socket, struct, sys
out = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, 8)
out.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1 << 20)
# The kernel reads this, too: its length says that it is nothing.
message = struct.pack("=IHHII", 16, 0, 0, 0, 0) + bytes(32768)
for _ in range(int(sys.argv[1])):
    out.sendto(message, (0, 1))
FLOOD
logged_in() { session_states | tr ' ' '\n' | grep -c LOGGED_IN; }
dropped() { awk '$2 == 8 && $4 != "00000000" { sum += $9 } END { print sum + 0 }' /proc/net/netlink; }

check "background I/O starts" start_traffic 600
kill -STOP $pathd_pid
check "the netlink socket is flooded while pathd is stopped" python3 "$work/flood.py" 2000
check "the socket overflows" eval '[ "$(dropped)" -gt 0 ]'
fault reset on 1
check "the first connection fails during the overflow" wait_until 10 eval '[ "$(logged_in)" = 1 ]'
fault refuse on 2
check "the second connection fails during the overflow" wait_until 10 eval '[ "$(logged_in)" = 0 ]'
kill -CONT $pathd_pid
check "pathd detects the first failure and logs in again" wait_until 15 has_active "$map" 1
fault refuse off 2
check "the second session recovers" wait_until 15 has_active "$map" 2
equals "both sessions are logged in" "$(session_states)" "LOGGED_IN LOGGED_IN"
stop_traffic "no I/O error during the overflow"
check "pathd responds after the overflow" ctl status
check "pathd responds after a flood while it is running" eval 'python3 "$work/flood.py" 500 && ctl status'
check "both paths stay active during the second flood" has_active "$map" 2
check "pathd still receives kernel events" eval 'fault reset on 1; dd if=/dev/mapper/$map of=/dev/null bs=4k count=200 iflag=direct 2>/dev/null
	wait_until 15 has_active "$map" 2 && [ "$(failures "$map")" -gt 0 ]'
