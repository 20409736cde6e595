#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests a LUN that rejects SYNCHRONIZE CACHE, UNMAP, WRITE SAME and large transfers, and that unmaps only whole
# granules of 64 KiB, and the options that override what a LUN reports.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs jq python3 qemu-io

# Block Limits: transfers of 2048 blocks, UNMAP and WRITE SAME of 65536 blocks, granules of 128 blocks.
limits=$(printf '%016x%016x%08x%08x%08x%08x%016x' 2048 0 65536 1 128 $((1 << 31)) 65536)
scripted_portals=2 start_scripted --lun 0=unit-a,8388608 --set granule=128 --set note=true \
	--set "pages={\"b0\": \"$limits\", \"b2\": \"00c40200\"}" || exit 1
start_pathd - <<<"[map]"
check "login creates a map" attach "${scripted_ports[0]}" || exit 1
check "two paths are usable" wait_until 20 has_usable "$map" 2

io() { # COMMAND…
	local command arguments=()
	for command; do
		arguments+=(-c "$command")
	done
	timeout 60 qemu-io -t writeback -d unmap -f raw "${arguments[@]}" "$(uri "$map")"
}
io_fails() { ! io "$@"; }
reject() { scripted heal 0 && scripted fault 0 "$1" -1 02 5 "$2" 0; } >/dev/null # OPCODE ASC
logged_once() { wait_until 20 has_event command-rejected "$1" && [ "$(event_count command-rejected "$1")" = 1 ]; } # PATTERN
last_commands() { grep '^write' "$work/scripted.log" | tail -"$1" | cut -d' ' -f1-4 | paste -sd,; } # COUNT
configure() { # LINE…
	printf '%s\n' '[device "PATHD/*"]' "$@" >"$work/pathd.conf"
	ctl reload >/dev/null && maps >/dev/null
}

intact check "a range with partial granules is zeroed completely, and nothing else" \
	io "write -P 120 0 256k" "write -z -u 4k 128k" "read -P 120 0 4k" "read -P 0 4k 128k" "read -P 120 132k 124k"
equals "only the whole granule is unmapped" "$(last_commands 3)" \
	"write-same 8 120 keep,write-same 128 128 unmap,write-same 256 8 keep"

configure "discard = no" "max-transfer = 32KiB"
io "write -z -u 0 64k" "discard 0 1M" "write 0 64k" >/dev/null
equals "discard = no and max-transfer apply" "$(last_commands 3)" "write-same 0 128 keep,write 0 0 64,write 0 64 64"
configure "write-same = no"
io "write -z -u 0 64k" >/dev/null
equals "write-same = no applies" "$(last_commands 1)" "write 0 0 128"
configure

reject 42 24
check "a trim succeeds although UNMAP is rejected" io "discard 0 1M" "discard 1M 1M"
check "the rejected UNMAP is logged once" logged_once "rejected UNMAP.*5/24/00"
reject 93 20
intact check "zeroing falls back to plain writes" io "write -P 1 0 256k" "write -z -u 0 256k" "read -P 0 0 256k"
check "a trim succeeds without any command for it" io "discard 0 1M"

reject 88 24
check "a read that is rejected at every size fails" io_fails "read 0 1M"
scripted heal 0 >/dev/null
io "write 0 1M" >/dev/null
equals "that read leaves no transfer limit behind" "$(last_commands 1)" "write 0 0 2048"
scripted set max_blocks 200 >/dev/null
intact check "a transfer limit that the LUN does not report is learned" io "write -P 9 512 1M" "read -P 9 512 1M"
equals "the limit is the next lower power of two" "$(last_commands 1)" "write 0 1921 128"
check "the rejected transfer is logged once" logged_once "read or write"

reject 35 24
check "a flush that is rejected with another sense code fails" io_fails "write 0 4k" flush
reject 35 20
check "flushes and FUA writes succeed without SYNCHRONIZE CACHE" \
	io "write 0 4k" flush "write -f 0 4k" "write 0 4k" flush "write 0 4k" flush
check "the rejected flush is logged once" logged_once "SYNCHRONIZE CACHE.*5/20/00"
configure "write-cache = yes"
check "write-cache = yes: the flush fails" io_fails "write 0 4k" flush
configure

scripted portal "${scripted_ports[1]}" write_cache true >/dev/null
scripted reset "${scripted_ports[1]}" >/dev/null
check "the flush fails once one path reports a write cache" wait_until 20 io_fails "write 0 4k" flush
configure "write-cache = no"
check "write-cache = no: the flush succeeds" io "write 0 4k" flush
check "a detach succeeds" ctl lun detach "$map"
equals "write-cache = no: the detach ignores the rejected flush" "$(event_count cache-not-flushed)" 0

# Prints the number of failed flushes so far.
attach_and_detach() {
	{ ctl lun attach "$attach_target" 0 && map=$(maps) && wait_until 20 has_usable "$map" 2; } >&2 || return
	ctl lun detach "$map" --wait 1s --force >&2
	event_count cache-not-flushed
}
configure
equals "a detach reports the rejected flush if one path reports a write cache" "$(attach_and_detach)" 1
scripted portal "${scripted_ports[1]}" write_cache false >/dev/null
equals "a detach ignores it if no path does" "$(attach_and_detach)" 1
reject 35 24
equals "a detach reports a flush that is rejected with another sense code" "$(attach_and_detach)" 2
