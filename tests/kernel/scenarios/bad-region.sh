#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# LIO fails the reads of a bad sector with an error that the kernel blames on the path.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"

read_block() { dd if="/dev/mapper/$map" of=/dev/null bs=4k skip="$1" count=1 iflag=direct status=none; } # NUMBER
set_backend() { dmsetup load backend --table "$1" && dmsetup resume backend; } # TABLE

network 2
load_modules sd_mod dm-mod loop
truncate -s 16M "$work/backend"
loop=$(losetup -f --show "$work/backend")
dmsetup create backend --table "0 32768 linear $loop 0"
dmsetup mknodes backend
lio_block_disk a1 /dev/mapper/backend
lio_target "$iqn" 2 a1
start_pathd - <<<$'[map]\nno-path-timeout = 10s'
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 30 || exit

check "the backend gets a bad sector" set_backend "0 32760 linear $loop 0"$'\n'"32760 8 error"
{ read_block 4095; echo $? >"$work/result"; } &
for _ in {1..3}; do nap 2; check "another sector can be read" read_block 0; done
check "the read of the bad sector waits for the timeout" test ! -e "$work/result"
check_json "the status is not ok" 0 '.state != "ok"' ctl status
for _ in {1..7}; do nap 2; read_block 0; done
equals "it then fails, although other reads have completed" "$(cat "$work/result")" 1
check "the other sectors can still be read" read_block 0
check "the backend is repaired" set_backend "0 32768 linear $loop 0"
check "the sector can be read again" read_block 4095
nap 200
check_json "the history has one incident, with the error" 0 '[.incidents[] | [.cause, .io]] == [["path-failed", "fails"]]' ctl history

# ---- other programs keep reading, which restarts the timeout ----

set_backend "0 32760 linear $loop 0"$'\n'"32760 8 error"
python3 -SE - "/dev/mapper/$map" 2>"$work/load-errors" <<-'PYTHON' &
	import mmap, os, sys, threading, time
	disk = os.open(sys.argv[1], os.O_RDONLY | os.O_DIRECT)
	def read():
	    for _ in range(1000):
	        os.preadv(disk, [mmap.mmap(-1, 4096)], 0)
	        time.sleep(0.1)
	for _ in range(4):
	    threading.Thread(target=read).start()
PYTHON
load=$!
nap 3
rm "$work/result"
{ read_block 4095; echo $? >"$work/result"; } &
reader=$!
nap 7
check "under load, the status promises no deadline" wait_until 3 json_matches 0 \
	'any(.problems[]; .impact | test("queued while pathd retries"))' ctl status
nap 6
expected_failure "other reads keep restarting the no-path timeout of a read that fails on every path" \
	"still waiting" equals "under load, the read fails at the deadline" "$(cat "$work/result" || echo still waiting)" 1
# Stopping the queueing would end that read, but also the others.
equals "under load, the reads of other sectors get no error" "$(cat "$work/load-errors")" ""
kill $load
set_backend "0 32768 linear $loop 0"
wait $load $reader
nap 200

# ---- all requests fail in this way if LIO's backing store is full ----

ctl map set "$map" --no-path 30s >&2 && set_backend "0 32768 error"
began_us=${EPOCHREALTIME/./}
read_block 0 &
nap 20
check "the deadline counts from the first failure" wait_until 1 json_matches 0 \
	"(.maps[0].held_until_us // 0) - $began_us | . > 28e6 and . < 33e6" ctl map list
check "the status warns of omitted errors" wait_until 1 eval 'ctl status | grep "other volumes may be affected"'
check "the read fails" eval '! wait $!'
nap 5
check_json "the history has the whole wait" 0 '.incidents[-1].longest_wait_ms | . > 27000 and . < 35000' ctl history
set_backend "0 32768 linear $loop 0"
