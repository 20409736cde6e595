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
nop-interval = 600000
[map]
no-path-timeout = 500
CONF
check "attach" attach "${tgt_ports[@]}"
beside=$map

path_maps() { ctl path list --json | jq -r ".paths[] | select(.lun == 1) | .map"; }
holds() { LC_ALL=C tr -dc "\\$2" <"$work/$1" | wc -c; } # FILE OCTAL: print the number of bytes with that value
say() { # COMMAND: send it to the client; succeeds when the client has responded
	local before
	before=$(grep -cE "wrote|failed" "$work/client.out")
	echo "$1" >&"${client[1]}"
	wait_until 20 eval '[ "$(grep -cE "wrote|failed" "$work/client.out")" -gt '"$before"' ]'
}
begin() { # NAME: the old volume has LUN 1, and a client writes to it
	truncate -s 0 "$work/old" "$work/new" && truncate -s 8M "$work/old" "$work/new"
	tgt_lun 1 1 "$work/old" "" "old-$1" && ctl rescan "$iqn" >/dev/null
	check "$1: a map of two paths" wait_until 20 eval 'map=$(path_maps | head -1); [ -n "$map" ] && has_usable "$map" 2'
	: >"$work/client.out"
	coproc client { exec qemu-io -f raw "$(uri "$map")" >"$work/client.out" 2>&1; }
	check "$1: the client writes" say "write -P 0x11 0 64k"
	equals "$1: to the old volume" "$(holds old 021)" 65536
	tgt_delete_lun 1 1
	tgt_lun 1 1 "$work/new" "" "new-$1"
}
end() { # NAME
	check "$1: the client goes on" say "write -P 0x33 128k 64k"
	equals "$1: not into the new volume" "$(holds new 063)" 0
	echo quit >&"${client[1]}"
	wait "$client_PID" 2>/dev/null
	tgt_delete_lun 1 1
	ctl rescan "$iqn" >/dev/null
	check "$1: the new volume goes" wait_until 20 eval '[ -z "$(path_maps)" ]'
}

begin "another unit hears"
check "it is read" qemu-io -f raw -c "read 0 64k" "$(uri "$beside")"
end "another unit hears"

# ---- no I/O receives the unit attention, so pathd polls ----

sed -i 's/^nop-interval = .*/nop-interval = 200/' "$work/pathd.conf"
kill -HUP "$pathd_pid"
begin "nobody hears"
check "nobody hears: the new volume has a map of its own" wait_until 20 eval '[ -n "$(path_maps)" ] && [ "$(path_maps | head -1)" != "$map" ]'
end "nobody hears"
