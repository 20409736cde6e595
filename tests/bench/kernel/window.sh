#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Guest side of tests/bench/policies: large requests over two long links, on which the TCP window limits the
# throughput. 400 Mbit/s with a round trip of 16 ms needs the same window as 25 Gbit/s with 0.25 ms.
# Prints lines "sample read|write mb_s=N".
# Usage: window.sh SECONDS [LIMIT]     LIMIT replaces net.core.rmem_max and wmem_max, which cap iscsid's buffers
. "$PATHD_SOURCE/tests/kernel/lib.sh"
ms=$(awk "BEGIN { print int($1 * 1000) }")

start_tool() { if [ "$PEER" = pathd ]; then start_pathd; else start_iscsid && start_multibus_multipathd; fi; }

network 2
load_modules sch_netem
[ -z "${2:-}" ] || sysctl -q net.core.rmem_max="$2" net.core.wmem_max="$2"
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_tool >&2 || { not_ok "the initiator starts" "$PEER"; exit 1; }
check "login succeeds" log_in 2 || exit
check "a map with two paths is created" wait_map 2 12 || exit
settle
for k in 1 2; do
	tc qdisc add dev "i$k" root netem limit 100000 delay 8ms rate 400mbit
	in_target tc qdisc add dev "t$k" root netem limit 100000 delay 8ms rate 400mbit
done
fio --thread --ioengine=libaio --direct=1 --filename="/dev/mapper/$map" --bs=256k --iodepth=32 --time_based \
	--clocksource=clock_gettime --disk_util=0 --ramp_time=1 --runtime="$ms"ms --output-format=json \
	--name=read --rw=randread --name=write --stonewall --rw=randwrite |
	sed -n '/^{/,$p' |
	jq -r '.jobs[] | select(.error == 0) | "sample \(.jobname) mb_s=\(.[.jobname].bw_bytes / 1e6 | round)"'
