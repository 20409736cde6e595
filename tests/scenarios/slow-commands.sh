#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A command completes although it blocks its connection for longer than nop-timeout. It is interrupted once if
# another path works, and not at all on the last path.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs qemu-io python3 jq

drops() { ctl session list --json | jq '[.sessions[].drops] | add'; }

try() { # NAME PATHS OPCODE COMMAND [LBA]
	rm -rf "$work/state"
	scripted_portals=$2 start_scripted --lun 0=unit-a,16777216 || exit 1
	start_pathd - <<-CONF
	[session]
	path-timeout = 300ms
	nop-timeout = 500ms
	CONF
	check "$1: login creates a map" attach "${scripted_ports[0]}"
	check "$1: all paths are usable" wait_until 10 has_usable "$map" "$2"
	scripted set slow_opcode_ms 1200 >/dev/null
	[ -z "${5:-}" ] || scripted set slow_opcode_lba "$5" >/dev/null
	scripted set slow_opcode $(($3)) >/dev/null
	check "$1: the command completes" timeout 60 qemu-io -f raw -c "write 0 4k" -c "$4" "$(uri "$map")"
	equals "$1: number of dropped connections" "$(drops)" $(($2 - 1))
	end_pathd
	end_spawned "$scripted_pid"
}
try "flush, one path" 1 0x35 flush
try "read, two paths" 2 0x88 "read 1M 4k" 2048 # the transfer test after the new login reads block 0
try "write, two paths" 2 0x8a "read 0 4k"
