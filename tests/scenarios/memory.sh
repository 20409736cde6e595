#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests clients that request much data and read no replies, and a host that is out of memory. The daemon must
# stay within its limit, serve other clients, and recover a path that fails during that time.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd qemu-io jq python3 prlimit

truncate -s 64M "$work/disk.img"
start_tgtd 2 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1
start_pathd - <<CONF
[nbd]
memory = 128MiB
CONF
check "login creates a map" attach "${tgt_ports[@]}"

# hoard CLIENTS: each client requests 64 MiB, reports that it did, and reads nothing until standard input closes.
hoard() {
	coproc hoarders { exec python3 - "$work/run/nbd/$map.sock" "$1" 3<&0 <<-'PYTHON'
	import os, socket, struct, sys
	clients = []
	for _ in range(int(sys.argv[2])):
	    client = socket.socket(socket.AF_UNIX)
	    client.connect(sys.argv[1])
	    client.recv(18, socket.MSG_WAITALL)
	    client.sendall(b"\0\0\0\3IHAVEOPT\0\0\0\1\0\0\0\0")
	    client.recv(10, socket.MSG_WAITALL)
	    client.sendall(b"".join(struct.pack(">IHHQQI", 0x25609513, 0, 0, i, (i % 8) << 20, 1 << 20)
	                            for i in range(64)))
	    clients.append(client)
	print("asked", flush=True)
	os.read(3, 1)
	PYTHON
	}
	read -r -t 60 _ <&"${hoarders[0]}"
}
# shellcheck disable=SC1083,SC2093 # closes a descriptor that is in an array
release() { exec {hoarders[1]}>&-; wait "$hoarders_PID" 2>/dev/null; }
memory_mib() { awk -v what="$1" '$1 == what ":" { print int($2 / 1024) }' "/proc/$pathd_pid/status"; }
reads() { timeout 30 qemu-io -r -f raw -c "read 0 4k" "$(uri "$map")" | grep -q '^read 4096'; }
idle() { [ "$(ctl map list --json | jq .maps[0].stats.inflight)" = 0 ]; }

before=$(memory_mib VmRSS)
hoard 60
check "clients that read no replies: no I/O remains in flight" wait_until 30 idle
check "clients that read no replies: another client can read" reads
at_most "clients that read no replies: RSS growth (MiB)" $(($(memory_mib VmRSS) - before)) 200
release
check "a read succeeds after those clients disconnect" reads

prlimit --pid "$pathd_pid" --as=$((($(memory_mib VmSize) + 60) << 20))
hoard 20
check "out of memory: a session is dropped" ctl session drop 1
sessions_up() { [ "$(ctl status --json | jq .counts.sessions_up)" = 2 ]; }
release
check "the session recovers when memory is available" wait_until 30 sessions_up
check "a read succeeds when memory is available" reads
