#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Secrets must be erased after use: none may remain in the daemon's memory, whatever the result of the call
# that supplied it. A core dump must contain none, even during a login.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd tgtadm jq python3

truncate -s 64M "$work/disk.img"
start_tgtd 1 || exit 1
tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1
tgt_chap 1 bob marked-ours-1
tgt_chap 1 target marked-theirs outgoing
umask 077
printf marked-ours-1 >"$work/ours"
printf marked-theirs >"$work/theirs"
printf marked-wrong1 >"$work/wrong"
printf marked-config >"$work/discovery"

# in_memory WHAT: print the marker strings found in "all" of the daemon's memory, or in the part that a core
# dump would contain.
in_memory() {
	python3 - "$pathd_pid" "$1" <<-'PYTHON'
	import re, sys
	found = set()
	area = None
	with open(f"/proc/{sys.argv[1]}/mem", "rb", 0) as memory:
	    for line in open(f"/proc/{sys.argv[1]}/smaps"):
	        words = line.split()
	        if re.match("[0-9a-f]+-[0-9a-f]+$", words[0]):
	            area = words if words[1][1] == "w" else None
	        elif words[0] == "VmFlags:" and area and (sys.argv[2] == "all" or "dd" not in words):
	            begin, end = (int(number, 16) for number in area[0].split("-"))
	            memory.seek(begin)
	            found.update(re.findall(b"marked-[a-z]+", memory.read(end - begin)))
	print(*sorted(text.decode() for text in found))
	PYTHON
}
# send_raw TEXT: send TEXT to the daemon verbatim and disconnect.
send_raw() {
	python3 - "$work/run/pathd.sock" "$1" <<-'PYTHON'
	import os, socket, sys
	client = socket.socket(socket.AF_UNIX)
	client.connect(sys.argv[1])
	client.sendall(os.fsencode(sys.argv[2]).replace(b"@", b"\0"))
	client.shutdown(socket.SHUT_WR)
	while client.recv(4096):
	    pass
	PYTHON
}

start_pathd - <<CONF
[chap]
discovery-user = finder
discovery-secret-file = $work/discovery
target-secret-file = $work/theirs
CONF
check "discovery succeeds with a secret that the target does not request" ctl portal add "127.0.0.1:${tgt_ports[0]}"
check "target add succeeds" ctl target add "$iqn" "127.0.0.1:${tgt_ports[0]}"
fails_with "login with a wrong secret fails" login-unauthenticated \
	ctl login "$iqn" --user bob --secret-file "$work/wrong" --target-secret-file "$work/theirs"
check "login with mutual CHAP succeeds" \
	ctl login "$iqn" --user bob --secret-file "$work/ours" --target-secret-file "$work/theirs"
check "node set stores a global secret" ctl node set --target-secret-file "$work/theirs"
login='{"method":"org.pathd.Login","parameters":{"target":"x","options":{"auth":"chap","secret":'
send_raw "$login\"marked-unknown\",\"what\":1}}}@"
send_raw "$login\"marked-cut\",\"user\":@"
send_raw "$login\"marked-syntax\"}}]@"
send_raw "$login\"marked-list\",\"user\":[\"marked-inner\",\"marked-\\u00e9\"}@"
send_raw "$login\"marked-latin"$'\xe9'"\"}}}@"
send_raw "$login\"marked-long-$(printf '%0500d' 0)\"}}}@"
send_raw "$login\"marked-$(printf '%0500d' 0)\",\"user\":\"$(printf '%05000d' 0)\"}}}@"
send_raw "$login\"marked-half"
send_raw "{\"method\":\"org.pathd.GetStatus\"}@$login\"marked-second\"}}}@$login\"marked-third"
equals "no secret remains in memory after use" "$(in_memory all)" ""

# A portal that never responds keeps a login in progress, and its secrets in memory, for a long time.
reserve_port || exit 1
spawn silent.log python3 -c "import socket, time
server = socket.create_server(('127.0.0.1', $port))
print('there', flush=True)
client = server.accept()
print('here', flush=True)
time.sleep(3600)"
wait_until 20 grep -q there "$work/silent.log"
ctl portal add "127.0.0.1:$port" --user bob --secret-file "$work/ours" >"$work/waits.out" 2>&1 &
targets_pids+=($!)
check "a login to an unresponsive portal is in progress" wait_until 20 grep -q here "$work/silent.log"
equals "a login in progress holds only its own secret in memory" "$(in_memory all)" "marked-ours"
equals "a core dump would contain no secret during a login" "$(in_memory core)" ""
