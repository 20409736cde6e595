#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests that callers wait at the limits of the control socket, and cannot lock root out.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs jq python3 setpriv prlimit

ulimit -n 1024 # pathd then allows 128 commands and 512 connections
null=iqn.2026-01.org.example:null
export PATHD_SOCKET=$work/run/pathd.sock PATHD_ISCSI_ROOT=$work/root
mkdir -p "$work/root/etc/iscsi"
echo 'pathd.engine_logins = Yes' >"$work/root/etc/iscsi/iscsid.conf"
iscsiadm() { prlimit --nofile=280 "$scenario_build/tools/iscsiadm" "$@"; } # fewer descriptors than sessions
has_count() { json_matches 0 ".counts.$1" ctl status; } # CONDITION
null_portals=2 start_null --targets 150 --distinct --size 16M --tpgt-per-portal || exit 1
start_pathd - <<CONF
[daemon]
allow-unprivileged-status = yes
[session]
login-timeout = 10min
CONF

spawn idle.log python3 -c '
import signal, socket, sys
connections = [socket.socket(socket.AF_UNIX) for _ in range(600)]
for connection in connections:
    connection.connect(sys.argv[1])
print("connected", flush=True)
signal.pause()' "$PATHD_SOCKET"
check "a client opens 600 idle connections" wait_until 20 grep -qx connected "$work/idle.log"
check "pathctl still works" ctl map list
kill "$spawned"

check "discovery succeeds" iscsiadm -m discovery -t st -p "127.0.0.1:${null_ports[0]}"
kill -STOP "$null_pid"
spawn login-all.log iscsiadm -m node -L all
login_all=$spawned
check "the status responds while 128 logins wait for the target" wait_until 5 has_count 'sessions == 128'
spawn waiting.log ctl target add "$null-late" 127.0.0.1 --timeout 10min
waiting=$spawned
fails_with "a further command reports the limit at its timeout" too-many-connections ctl reload --timeout 1s
check "root reads the events meanwhile" ctl events --past
ctl pr verify --quick --all --json --timeout 1s >"$work/verify.out" 2>&1
kill -CONT "$null_pid"
check "a command that has waited at the limit succeeds" wait "$waiting"
check "iscsiadm -L all succeeds" wait "$login_all"
equals "all 300 records have a session" "$(sessions_up)" 300
check "iscsiadm --rescan succeeds" iscsiadm -m session --rescan
check "iscsiadm -U all succeeds" iscsiadm -m node -U all
check "no session is left" has_count 'sessions == 0'
equals "the limit has not affected the watchdog's check" "$(cat "$work/verify.out")" "$(ctl pr verify --quick --all --json 2>&1)"

chmod 755 "$work"
install "$scenario_build/tools/pathctl" "$work/"
for _ in {1..33}; do
	spawn reader.log setpriv --reuid 65534 --regid 65534 --clear-groups "$work/pathctl" events
done
check "an unprivileged user gets 32 subscriptions" wait_until 5 has_count 'subscribers == 32'
check "root can still subscribe" ctl events --past
