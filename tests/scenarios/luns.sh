#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A volume is deleted on the array while a client has it open, and a new volume gets its LUN. The new volume
# reports no unit attention; another LUN may or may not. The client's later writes must not reach the new
# volume.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs jq qemu-io tgtd

truncate -s 8M "$work/old" "$work/new" "$work/beside"
start_tgtd 2 || exit 1
tgt_target 1 "$iqn"
tgt_lun 1 2 "$work/beside" "" vol-beside
start_pathd - <<CONF
[session]
nop-interval = 10min
[map]
no-path-timeout = 500ms
CONF
check "login creates a map" attach "${tgt_ports[@]}"
other_lun_map=$map

path_maps() { ctl path list --json | jq -r ".paths[] | select(.lun == 1) | .map"; }
holds() { LC_ALL=C tr -dc "\\$2" <"$work/$1" | wc -c; } # FILE OCTAL: print the number of bytes with that value
client_command() { # COMMAND: send it to the client; succeeds when the client has responded
	local before
	before=$(grep -cE "wrote|failed" "$work/client.out")
	echo "$1" >&"${client[1]}"
	wait_until 20 eval '[ "$(grep -cE "wrote|failed" "$work/client.out")" -gt '"$before"' ]'
}
begin() { # NAME: the old volume has LUN 1, and a client writes to it
	truncate -s 0 "$work/old" "$work/new" && truncate -s 8M "$work/old" "$work/new"
	tgt_lun 1 1 "$work/old" "" "old-$1" && ctl rescan "$iqn" >/dev/null
	check "$1: the map has two paths" wait_until 20 eval 'map=$(path_maps | head -1); [ -n "$map" ] && has_usable "$map" 2'
	: >"$work/client.out"
	coproc client { exec qemu-io -f raw "$(uri "$map")" >"$work/client.out" 2>&1; }
	check "$1: the client writes" client_command "write -P 0x11 0 64k"
	equals "$1: the write reaches the old volume" "$(holds old 021)" 65536
	tgt_delete_lun 1 1
	tgt_lun 1 1 "$work/new" "" "new-$1"
}
end() { # NAME
	check "$1: a write completes after the LUN is reused" client_command "write -P 0x33 128k 64k"
	equals "$1: the write does not reach the new volume" "$(holds new 063)" 0
	echo quit >&"${client[1]}"
	wait "$client_PID" 2>/dev/null
	tgt_delete_lun 1 1
	ctl rescan "$iqn" >/dev/null
	check "$1: rescan removes the deleted new volume" wait_until 20 eval '[ -z "$(path_maps)" ]'
}

begin "unit attention on another LUN"
check "a read of the other LUN succeeds" qemu-io -f raw -c "read 0 64k" "$(uri "$other_lun_map")"
end "unit attention on another LUN"

# ---- no I/O receives the unit attention, so pathd polls ----

sed -i 's/^nop-interval = .*/nop-interval = 200ms/' "$work/pathd.conf"
kill -HUP "$pathd_pid"
begin "idle session"
check "idle session: the new volume gets a separate map" wait_until 20 eval '[ -n "$(path_maps)" ] && [ "$(path_maps | head -1)" != "$map" ]'
end "idle session"
