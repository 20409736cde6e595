#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Guest side of tests/bench/policies: random reads at depth 16 over one healthy path alone, and over two paths
# after the slower one has become marginal. Prints lines "sample POLICY alone=IOPS slow=IOPS marginal_ms=MS".
# Usage: policies.sh SECONDS DELAY-MS POLICY…      SECONDS is the duration of each measurement
. "$PATHD_SOURCE/tests/kernel/lib.sh"
seconds=$1 delay_ms=$2
shift 2

network 2
load_modules sch_netem
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_pathd
check "log in" log_in 2
check "a map with two paths" wait_map 2 60 || exit
first=$(ctl path list --json | jq -r '.paths[] | select(.portal == "10.0.1.2:3260") | .name')

reads=(fio --name=reads --thread --filename="/dev/mapper/$map" --rw=randread --bs=4k --direct=1 --ioengine=libaio
	--iodepth=16 --time_based)
iops() { "${reads[@]}" --ramp_time=0.5 --runtime="$seconds" --output-format=json | jq '.jobs[0].read.iops | floor'; }
is_marginal() { ctl path list | grep -q marginal || { nap 0.4; false; }; }
for policy; do
	check "$policy" ctl policy set "$map" "$policy"
	ctl path fail "$first" >/dev/null
	alone=$(iops)
	ctl path reinstate "$first" >/dev/null
	wait_until 10 has_active "$map" 2
	mark_traffic
	spawn fio.log "${reads[@]}" --runtime=600
	wait_until 60 traffic_runs
	in_target tc qdisc add dev t1 root netem delay "${delay_ms}ms"
	since=$(epoch_ms) marginal_ms=''
	! wait_until 9 is_marginal || marginal_ms=$(($(epoch_ms) - since))
	kill "$spawned"
	wait "$spawned"
	echo "sample $policy alone=$alone slow=$(iops) marginal_ms=$marginal_ms"
	in_target tc qdisc del dev t1 root
done
