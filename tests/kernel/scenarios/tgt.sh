#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests tgtd, with one session to each of its addresses, including a kill and restart. tgtd accepts a new
# login for a failed session while earlier writes are still in flight to its disk. Those writes must not
# overwrite newer data.
. "$(dirname "$0")/../lib.sh" "$@"

network 2
start_udev
echo -n "the first block" >/tmp/disk.img
truncate -s 64M /tmp/disk.img
export SLOW_DISK_HOLD=$work/hold
serve() { LD_PRELOAD=$scenario_build/tests/targets/slow-disk.so start_tgtd && tgt_target 1 "$iqn" && tgt_lun 1 1 /tmp/disk.img tgt-one && tgt_open 1; }
check "tgtd starts" serve
start_pathd - <<TEXT
[map]
verify-with = read
verify-interval = 1s
TEXT
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit
first_block() { ctl scsi "$map" cdb 28000000000000000100 | head -c 44; }
equals "a READ sent by pathctl scsi returns the first block" "$(first_block)" \
	"$(echo -n "the first block" | od -An -v -tx1 | sed 's/^ //')"
check "no-path is set to queue" ctl map set "$map" --no-path queue
check "background I/O starts" start_traffic 600
fault reset on 1
check "reset: both paths are active" wait_until 10 has_active "$map" 2
end_tgtd
check "tgtd killed: no path is left" wait_until 10 has_active "$map" 0
nap 1
check "tgtd restarts" serve
check "both paths recover after the tgtd restart" wait_until 20 has_active "$map" 2
stop_traffic "no I/O error during the reset and the tgtd restart"

# ---- stale writes ----

head -c 4096 <(printf 'slow 2500;'; yes old) >"$work/old"
head -c 4096 <(yes new) >"$work/new"
write_block() { dd if="$1" of="/dev/mapper/$map" bs=4k count=1 seek="$2" oflag=direct conv=notrunc; } # FILE BLOCK
writes_inflight() { # N
	local reads writes
	read -r reads writes <"/sys/block/$device/inflight"
	[ "$writes" -ge "$1" ]
}
device=$(basename "$(readlink -e "/dev/mapper/$map")")
block=1000
# Writes each of six blocks twice, and fails a path while the target still holds the first writes.
# The blocks are not adjacent, so that the kernel cannot merge the writes.
overtake() { # NAME COMMAND…
	local name=$1 k writers=() stale=0 severity=intact
	shift
	: >"$SLOW_DISK_HOLD"
	for k in 0 2 4 6 8 10; do
		{ write_block "$work/old" $((block + k)) && write_block "$work/new" $((block + k)); } \
			2>>"$work/writers.log" &
		writers+=($!)
	done
	check "$name: the writes are in flight" wait_until 10 writes_inflight 6
	"$@"
	rm "$SLOW_DISK_HOLD"
	check "$name: all writes succeed" wait "${writers[@]}" || severity=''
	nap 3
	for k in 0 2 4 6 8 10; do
		cmp -s -n 4096 -i $(((block + k) * 4096)):0 /tmp/disk.img "$work/new" || stale=$((stale + 1))
	done
	$severity equals "$name: no stale write overwrites newer data" $stale 0
	block=$((block + 20))
}
overtake "dropped" ctl session drop 1
check "dropped: both paths recover" wait_until 20 has_active "$map" 2
overtake "black hole" fault black on 1
fault black off 1
check "black hole: both paths recover" wait_until 20 has_active "$map" 2

check "logout succeeds" ctl logout "$iqn"
check "no session is left" wait_until 10 eval '[ -z "$(kernel_sessions)" ]'
