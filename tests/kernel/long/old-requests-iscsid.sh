#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A session of iscsid fails twice with writes in flight, and its disk is idle in between. The kernel then reuses
# the requests of the first failure, which appear too old to be held. See pathd/kernel/scsi/realloc-requests.c,
# which covers only pathd's own sessions.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs iscsid

lose_path_during_writes() { # NAME
	fault black on 1
	check "$1: the writes complete on the other path" fio --name=burst --filename="/dev/mapper/$map" \
		--direct=1 --ioengine=libaio --iodepth=30 --rw=randwrite --bs=4k --number_ios=30
	fault black off 1
	check "$1: the path recovers" wait_until 120 has_active "$map" 2
}
count_expired_writes() { dmesg -c | grep -c 'timing out command'; }

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_iscsid
start_pathd
for portal in 1 2; do
	check "iscsid logs in to portal $portal" log_in_node "$iqn" 10.0.$portal.2
done
check "a map with two paths is created" wait_map 2 60 || exit
check "I/O uses the first path" ctl policy set "$map" failover --preferred 10.0.1.2
settle

lose_path_during_writes "first failure"
equals "first failure: the kernel holds all writes" "$(count_expired_writes)" 0
nap 200 # a request is too old after 180 s
lose_path_during_writes "second failure"
expected_failure "an idle disk of iscsid keeps the age of the requests of its last failure" "^found '[1-9]" \
	equals "second failure: the kernel holds all writes" "$(count_expired_writes)" 0
