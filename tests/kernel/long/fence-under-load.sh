#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# An abort or a reset hangs LIO while any write waits for its data. Node b sends large writes over a slow link, and crashes
# between 2 s before its fence and 4 s after that has started. The fencing node a (kernel data plane) and node c
# (engine) have verified I/O with large writes too, none of which may fail.
# With tgt as the target, each fence is repeated, which resets the LUN under the writes of the survivors.
# Usage: fence-under-load.sh [lio|tgt [ROUNDS]]
kernel_virtual_time=yes
export PATHD_KERNEL_SECONDS=${PATHD_KERNEL_SECONDS:-900} PATHD_VIRTUAL_SECONDS=${PATHD_VIRTUAL_SECONDS:-3600}
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
target_kind=${1:-lio} rounds=${2:-40} node_list=1=a,2=b,3=c traffic_iops=4

start_writer() { # NODE OFFSET FIO-OPTION…: sets $spawned
	local target=(--ioengine=nbd "--uri=nbd+unix:///?socket=$work/$1/run/nbd/mpath0.sock")
	[ "$1" != a ] || target=(--ioengine=psync --direct=1 "--filename=/dev/mapper/$map")
	spawn "$1-fio.log" "${paced_fio[@]}" --name="$1" "${target[@]}" --thread --clocksource=clock_gettime --rw=write --bs=1M \
		--offset="$2" --size=4M --time_based --runtime=3600 "${@:3}"
}
sent_bytes() { cat /sys/class/net/i3/statistics/tx_bytes; }
crash_b() { fault black on 3 && kill -KILL "$pid_b" "$writer"; }
nap_ms() { nap "$(($1 / 1000)).$(printf %03d $(($1 % 1000)))"; } # MILLISECONDS
fence_crashing_node() { # MILLISECONDS: the time of the crash, relative to the start of the fence
	local crash
	(nap_ms $(($1 + 2000)); crash_b) &
	crash=$!
	nap 2
	agent off b || return
	wait $crash
}
round() { # MILLISECONDS
	local before
	check "$1 ms: node b is unfenced" on b agent on b || return
	before=$(sent_bytes)
	start_writer b 56M --iodepth=4 --size=8M
	writer=$spawned
	check "$1 ms: node b sends its writes" wait_until 3 eval '[ "$(sent_bytes)" -gt $((before + 300000)) ]' || return
	check "$1 ms: the fence succeeds" fence_crashing_node "$1" || return
	wait "$pid_b" "$writer" 2>/dev/null
	[ "$target_kind" = lio ] || check "$1 ms: a second fence succeeds" agent off b || return
	check "$1 ms: the I/O of node a continues" io_completes || return
	check "$1 ms: the large writes of both survivors continue" eval 'kill -0 $large_a && kill -0 $large_c' || return
	check "$1 ms: node c writes" qemu-io -f raw -c "write 24M 4k" "nbd+unix:///?socket=$work/c/run/nbd/mpath0.sock" || return
	fault black off 3
	boot_node b
}

network 4
load_modules sch_netem
# A write of node b takes 1.3 s, so one usually waits for its data. The survivors write without a pause.
tc qdisc add dev i3 root netem rate 6mbit
for k in 1 2 4; do tc qdisc add dev i$k root netem rate 8mbit; done
start_udev
if [ "$target_kind" = lio ]; then
	lio_disk one 64
	lio_target "$iqn" 4 one
else
	truncate -s 64M /tmp/one.img
	start_tgtd && tgt_target 1 "$iqn" && tgt_lun 1 1 /tmp/one.img one && tgt_open 1 || exit
fi
start_a
start_node b 2
start_node c 3
for login in "a 1" "a 2" "b 3" "c 4"; do
	at "${login% *}" ctl login "$iqn" --no-discovery --persistent --portal "10.0.${login#* }.2" >&2
done
check "node a has both paths" wait_map 2 6 || exit
shared=$(map_field "$map" wwid)
for node in a b c; do check "node $node joins" at $node wait_until 6 pr join "$shared" || exit; done
check "both paths have the key" wait_map 2 6 || exit
check "background I/O starts" start_traffic 3600
start_writer a 48M --verify=crc32c --verify_backlog=4 --verify_fatal=1
large_a=$spawned
start_writer c 52M --verify=crc32c --verify_backlog=4 --verify_fatal=1
large_c=$spawned

for ((i = 0; i < rounds; i++)); do
	round $((i * 6000 / (rounds - 1) - 2000)) || { tail -n 5 "$work"/[ac]-fio.log >&2; exit 1; }
done
kill "$large_a" "$large_c"
wait "$large_a" "$large_c"
stop_traffic "no I/O of node a has failed"
for node in a c; do
	equals "node $node has not lost a session" "$(at $node ctl session list --json | jq '[.sessions[].drops] | add')" 0
done
end_node c
end_node b
