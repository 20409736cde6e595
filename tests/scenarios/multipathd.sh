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
path-timeout = 500
CONF
refused "nobody answers for multipathd" "cannot reach multipathd" 1 multipathd show daemon
check "multipath needs no service" multipath -l
spawn multipathd.log "$scenario_build/tools/multipathd" -d -s
multipathd_pid=$spawned
targets_pids+=("$multipathd_pid")
check "it answers" wait_until 5 multipathd show daemon
equals "without a path it is idle" "$(multipathd show daemon)" "pid $multipathd_pid idle"

check "log in" attach "${proxy_ports[@]}"
wwid=$(map_field "$map" identity)
equals "then it runs" "$(multipathd show daemon)" "pid $multipathd_pid running"
equals "a map" "$(multipathd show maps raw format "%n %w %N")" "$map $wwid 2"
equals "the same in one argument" "$(multipathd "-kshow maps raw format %w")" "$wwid"
equals "a dialogue" "$(printf 'show maps raw format %%N\nquit\n' | multipathd -k)" \
	"multipathd> 2"$'\n'"multipathd> "
equals "its paths" "$(multipathd show maps json | jq -c '[.maps[0].path_groups[].paths[].chk_st]')" \
	'["ready","ready"]'
check "one path has a place in the tree" eval 'multipath -ll | grep -q "^  .- .* active ready running$"'
check "a usable path" multipath -C "$wwid"

# Use libmpathcmd's format: a length in host byte order, then the text with its NUL. Send several commands on
# one connection.
check "the socket's own protocol" python3 - "$MULTIPATHD_SOCKET" "$wwid" <<'PYTHON'
import socket, struct, sys
connection = socket.socket(socket.AF_UNIX)
connection.settimeout(20)
connection.connect(sys.argv[1])
def read(length):
    data = b""
    while len(data) < length:
        part = connection.recv(length - len(data))
        assert part, "hung up"
        data += part
    return data
for _ in range(3):
    command = b"show maps raw format %w\0"
    connection.sendall(struct.pack("@N", len(command)) + command)
    answer = read(struct.unpack("@N", read(8))[0])
    assert answer == sys.argv[2].encode() + b"\n\0", answer
connection.sendall(struct.pack("@N", 1 << 40))
assert connection.recv(1) == b"", "a length that cannot be is no reason to hang up"
PYTHON

proxy p1 down >/dev/null
has_words() { [ "$(multipathd show paths raw format "%t %T" | sort | tr '\n' ' ')" = "$1" ]; }
check "a path that is lost is faulty" wait_until 10 has_words "active ready failed faulty "
check "and counted" eval 'multipathd show status | grep -qx "down                1"'
iscsiadm() { PATHD_ISCSI_ROOT=$work/root "$scenario_build/tools/iscsiadm" "$@"; }
equals "vdsm rescans meanwhile" "$(iscsiadm -m session -R 2>&1 >/dev/null; echo $?)" 0
equals "others have maps made" "$(multipath -r 2>&1; echo $?)" 0
chmod a+x "$work"
check "only root changes something" eval \
	'[ "$(setpriv --reuid 65534 --clear-groups "$scenario_build/tools/multipathd" reconfigure)" = "permission deny: need to be root" ]'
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
check "a user comes in a crowd" wait_until 20 grep -q there "$work/crowd.log"
check "and does not keep root out" timeout 20 "$scenario_build/tools/multipathd" show daemon
kill "$spawned"
proxy all pass >/dev/null
check "it comes back" wait_until 20 has_words "active ready active ready "

# Storage drivers disable queueing before they remove a map. That must not replace the administrator's setting
# for the LUN.
check "a map is to queue" ctl map set "$map" --no-path queue
check "a driver ends that" multipathd disablequeueing map "$map"
equals "I/O would fail" "$(map_field "$map" no_path)" fail
check "it thinks better of it" multipathd restorequeueing map "$map"
equals "the map is as it was set" "$(map_field "$map" no_path)" queue
check "the map goes and comes" eval 'multipathd disablequeueing map "$map" && multipath -f "$map" && multipath -r'
equals "as it was set" "$(map_field "$map" no_path)" queue
check "the administrator has the last word" eval \
	'multipathd disablequeueing map "$map" && ctl map set "$map" --no-path queue'
equals "though he repeats it" "$(map_field "$map" no_path)" queue

kill "$multipathd_pid"
check "it ends" wait "$multipathd_pid"
check "with its socket" test ! -e "$MULTIPATHD_SOCKET"
end_pathd
