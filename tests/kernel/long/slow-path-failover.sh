#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# With the policy failover, I/O stays on a slow path if the LUN has several target ports and no ALUA, because the
# other port may have a separate cache. A policy that uses both ports finds that path.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"

network 2
load_modules sd_mod dm-mod sch_netem
start_udev
truncate -s 16M /tmp/one.img
for k in 1 2; do
	start_tgtd $k && tgt_target 1 "$iqn" && tgt_lun 1 1 /tmp/one.img one && tgt_open 1 || exit
done
start_pathd
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit

first_path_writes() { awk '{ print $5 }' "/sys/block/$(disks_of 1)/stat"; }
is_reported() {
	for _ in {1..20}; do
		nap 3
		has_problem path-slow >/dev/null && return 0
	done
	echo "the status is $(ctl status --json | jq -r .state)"
	return 1
}

check "failover prefers the second portal" ctl policy set "$map" failover --preferred 10.0.2.2
in_target tc qdisc add dev t1 root netem delay 10ms
in_target tc qdisc add dev t2 root netem delay 300ms
spawn load.log qemu-img bench -w -f raw -t none -i native -d 8 -s 4k -c 10000000 "/dev/mapper/$map"
expected_failure "with failover, a slow path to a LUN with several target ports and no ALUA is not reported" \
	"the status is ok" check "the slow path is reported" is_reported
equals "no write has used the other target port" "$(first_path_writes)" 0
check "the policy changes to round-robin" ctl policy set "$map" round-robin --reset
check "the slow path is then reported" is_reported
kill "$spawned"
