#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A table load stops all I/O until the requests in flight have completed. While writes wait on a dead path, pathd must
# therefore interrupt or postpone a load, so that new I/O continues on the other path.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs python3

has_write() { [[ $(<"/sys/block/$1/inflight") != *" 0" ]]; } # DISK
has_selector() { dmsetup table "$map" | grep -qw "$1"; }
load_is_waiting() { grep -qs dm_suspend "/proc/$pathd_pid/task/"*/stack; }
session_has_failed() { [[ $(session_states) == *FAILED* ]]; }
# dd would call lseek(), which waits for any buffered read on the dead path, such as one of udev.
read_block() {
	python3 -c 'import mmap, os, sys
os.preadv(os.open(sys.argv[1], os.O_RDONLY | os.O_DIRECT), [mmap.mmap(-1, 4096)], 4 << 20)' "/dev/mapper/$map"
}
writer_is_waiting() {
	local pid
	for pid in "${writers[@]}"; do kill -0 "$pid" 2>/dev/null && return; done
	return 1
}

strand_writes_on_path_1() {
	local disk k
	check "$case: the map has two paths" wait_map 2 20 || exit
	settle
	disk=$(disks_of 1) writers=()
	fault black on 1
	for k in 0 1 2 3; do
		dd if=/dev/zero "of=/dev/mapper/$map" bs=4k count=4 seek=$((k * 100)) oflag=direct status=none &
		writers+=($!)
	done
	check "$case: a write waits on the silent path" wait_until 2 has_write "$disk" || exit
}
# If the load blocked the read, the read would complete only after the writes.
check_order() {
	local pid failures=0
	check "$case: a new read completes" read_block
	check "$case: the writes are still waiting then" writer_is_waiting
	check "$case: the map still has its old table" has_selector queue-length
	fault black off 1
	for pid in "${writers[@]}"; do wait "$pid" || failures=$((failures + 1)); done
	equals "$case: no write fails" $failures 0
	check "$case: the new table is loaded afterwards" wait_until 20 has_selector round-robin
	check "$case: both paths recover" wait_until 20 has_active "$map" 2
}

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one

case="a load that began before pathd noticed the failure"
start_pathd - <<TEXT
[session]
path-timeout = 5s
TEXT
check "pathd logs in" log_in 2
strand_writes_on_path_1
ctl policy set "$map" round-robin >&2 &
check "$case: the load waits" wait_until 1 load_is_waiting || exit
check "$case: the path fails" wait_until 10 has_active "$map" 1
check_order
settle
check "pathd logs out" ctl logout "$iqn"
end_pathd

case="a load while the kernel blocks a session of iscsid"
start_iscsid
PEER=debian check "iscsid logs in" log_in 2
pathd_state=$work/second-state start_pathd - <<TEXT
[map]
fast-io-fail-tmo = 120s
TEXT
strand_writes_on_path_1
check "$case: the session fails" wait_until 20 session_has_failed
check "$case: the path fails" wait_until 10 has_active "$map" 1
ctl policy set "$map" round-robin >&2 &
nap 2 # a load would start within 200 ms
check_order
