#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Guest side of tests/bench/policies: random reads over two paths, first at equal speed and then with one
# path 300 ms slower (I/O takes ten times as long in the guest). Prints lines "sample POLICY-qdDEPTH
# good=IOPS slow=IOPS".
# Usage: policies.sh SECONDS DEPTH…      SECONDS is the duration of each measurement
. "$PATHD_SOURCE/tests/kernel/lib.sh"
seconds=$1
shift

network 2
load_modules sch_netem
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_pathd
check "log in" log_in 2
check "a map with two paths" wait_map 2 60 || exit

iops() { # DEPTH
	fio --name=reads --filename="/dev/mapper/$map" --rw=randread --bs=4k --direct=1 --ioengine=libaio \
		--iodepth="$1" --time_based --ramp_time=0.5 --runtime="$seconds" --output-format=json |
		jq '.jobs[0].read.iops | floor'
}
for policy in round-robin least-queue-depth; do
	check "$policy" ctl policy set "$map" $policy
	for depth; do
		good=$(iops "$depth")
		in_target tc qdisc add dev t1 root netem delay 300ms
		echo "sample $policy-qd$depth good=$good slow=$(iops "$depth")"
		in_target tc qdisc del dev t1 root
	done
done
