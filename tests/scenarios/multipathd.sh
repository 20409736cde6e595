#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Programs that monitor multipathd must see pathd's maps, also with the engine data plane, both through the
# multipathd command and through its socket protocol.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd tgtadm jq python3

export MULTIPATHD_SOCKET=$work/multipathd.socket PATHD_SOCKET=$work/run/pathd.sock
multipathd() { "$scenario_build/tools/multipathd" "$@"; }
multipath() { "$scenario_build/tools/multipath" "$@"; }

truncate -s 64M "$work/disk.img"
start_tgtd 2 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1
start_proxy "${tgt_ports[@]}" || exit 1
start_pathd - <<CONF
[session]
path-timeout = 500ms
CONF
refused "the multipathd command fails without the service" "cannot reach multipathd" 1 multipathd show daemon
check "multipath -l works without the service" multipath -l
spawn multipathd.log "$scenario_build/tools/multipathd" -d -s
multipathd_pid=$spawned
targets_pids+=("$multipathd_pid")
check "the multipathd service responds" wait_until 5 multipathd show daemon
equals "show daemon reports the PID without paths" "$(multipathd show daemon)" "pid $multipathd_pid running"

check "login creates a map" attach "${proxy_ports[@]}"
wwid=$(map_field "$map" wwid)
equals "show daemon reports running with paths" "$(multipathd show daemon)" "pid $multipathd_pid running"
equals "show maps prints the name, WWID and path count" "$(multipathd show maps raw format "%n %w %N")" "$map $wwid 2"
equals "-kCOMMAND is accepted as one argument" "$(multipathd "-kshow maps raw format %w")" "$wwid"
equals "-k runs an interactive shell" "$(printf 'show maps raw format %%N\nquit\n' | multipathd -k)" \
	"multipathd> 2"$'\n'"multipathd> "
equals "show maps json lists both paths as ready" "$(multipathd show maps json | jq -c '[.maps[0].path_groups[].paths[].chk_st]')" \
	'["ready","ready"]'
check "multipath -ll shows a path in the topology" eval 'multipath -ll | grep -q "^  .- .* active ready running$"'
check "multipath -C finds a usable path" multipath -C "$wwid"

# Use libmpathcmd's format: a length in host byte order, then the text with its NUL. Send several commands on
# one connection.
check "the socket implements the libmpathcmd protocol" python3 - "$MULTIPATHD_SOCKET" "$wwid" <<'PYTHON'
import socket, struct, sys
connection = socket.socket(socket.AF_UNIX)
connection.settimeout(20)
connection.connect(sys.argv[1])
def read(length):
    data = b""
    while len(data) < length:
        part = connection.recv(length - len(data))
        assert part, "connection closed"
        data += part
    return data
for _ in range(3):
    command = b"show maps raw format %w\0"
    connection.sendall(struct.pack("@N", len(command)) + command)
    reply = read(struct.unpack("@N", read(8))[0])
    assert reply == sys.argv[2].encode() + b"\n\0", reply
connection.sendall(struct.pack("@N", 1 << 40))
assert connection.recv(1) == b"", "the connection stayed open after an invalid length"
PYTHON

proxy p1 down >/dev/null
has_words() { [ "$(multipathd show paths raw format "%t %T" | sort | tr '\n' ' ')" = "$1" ]; }
check "a failed path is shown as faulty" wait_until 10 has_words "active ready failed faulty "
check "show status counts the failed path" eval 'multipathd show status | grep -qx "down                1"'
iscsiadm() { PATHD_ISCSI_ROOT=$work/root "$scenario_build/tools/iscsiadm" "$@"; }
equals "iscsiadm -R (vdsm) succeeds with a failed path" "$(iscsiadm -m session -R 2>&1 >/dev/null; echo $?)" 0
equals "multipath -r succeeds with a failed path" "$(multipath -r 2>&1; echo $?)" 0
chmod a+x "$work"
unprivileged() { setpriv --reuid 65534 --clear-groups "$scenario_build/tools/multipathd" "$@"; }
equals "a query requires root by default" "$(unprivileged show maps raw format %n)" "permission deny: need to be root"
chmod 666 "$work/run/pathd.sock" # as with allow-unprivileged-status = yes
check "any user can query if pathd allows it" unprivileged show maps raw format %n
equals "reconfigure requires root" "$(unprivileged reconfigure)" "permission deny: need to be root"
equals "getprhold, which can send a SCSI command, requires root" "$(unprivileged getprhold map "$map")" "permission deny: need to be root"
touch "$work/$map" && ln -s "$map" "$work/link"
check "root can name a map with a link" multipathd show map "$work/link" topology
refused "the service resolves no path of another user" "device not found" 1 unprivileged show map "$work/link" topology
check "that user can name a map with its node" unprivileged show map "/dev/mapper/$map" topology
refused "a long command of that user is refused" "error receiving" 1 unprivileged show maps format "$(printf '%%w%.0s' {1..300})"
spawn impostor.log env MULTIPATHD_SOCKET=@pathd-test-$$ setpriv --reuid 65534 --clear-groups "$scenario_build/tools/multipathd" -d
targets_pids+=("$spawned")
check "a user listens on an abstract name" wait_until 20 grep -q "@pathd-test-$$" /proc/net/unix
MULTIPATHD_SOCKET=@pathd-test-$$ refused "root does not use that server" "not permitted" 1 multipathd show daemon
# A client that holds hundreds of idle connections until it is killed.
cat >"$work/bad-clients.py" <<'PYTHON'
import os, socket, sys, time
os.setuid(65534)  # not before: this python may lie where only root can read
held = []
for _ in range(350):
    held.append(socket.socket(socket.AF_UNIX))
    held[-1].connect(sys.argv[1])
print("there", flush=True)
time.sleep(600)
PYTHON
spawn crowd.log python3 "$work/bad-clients.py" "$MULTIPATHD_SOCKET"
targets_pids+=("$spawned")
check "an unprivileged user opens 350 connections" wait_until 20 grep -q there "$work/crowd.log"
check "idle unprivileged connections do not block root" timeout 20 "$scenario_build/tools/multipathd" show daemon
at_most "they occupy at most 32 threads, in addition to two for root" "$(ls "/proc/$multipathd_pid/task" | wc -l)" 34
kill "$spawned"
proxy all pass >/dev/null
check "the failed path recovers" wait_until 20 has_words "active ready active ready "

# Storage drivers disable queueing before they remove a map. That must not replace the administrator's setting
# for the LUN.
check "set no-path to queue" ctl map set "$map" --no-path queue
check "disablequeueing succeeds" multipathd disablequeueing map "$map"
equals "disablequeueing sets no-path to fail" "$(map_field "$map" no_path)" fail
check "restorequeueing succeeds" multipathd restorequeueing map "$map"
equals "restorequeueing restores the configured policy" "$(map_field "$map" no_path)" queue
check "the map is flushed and recreated after disablequeueing" eval 'multipathd disablequeueing map "$map" && multipath -f "$map" && multipath -r'
equals "the recreated map has the configured policy" "$(map_field "$map" no_path)" queue
check "map set succeeds after disablequeueing" eval \
	'multipathd disablequeueing map "$map" && ctl map set "$map" --no-path queue'
equals "map set with the unchanged value overrides disablequeueing" "$(map_field "$map" no_path)" queue

end_pathd
refused "without pathd, a query names the daemon as the cause" pathd 1 multipathd show maps

kill "$multipathd_pid"
check "the service exits cleanly on SIGTERM" wait "$multipathd_pid"
check "the service removes its socket" test ! -e "$MULTIPATHD_SOCKET"
