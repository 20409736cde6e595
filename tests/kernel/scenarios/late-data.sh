#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Delays a write on a failed path until its buffer has been reused. The target must not store the new
# content. The delay comes from a local network queue or from a stopped target.
. "$(dirname "$0")/../lib.sh" "$@"

network 2
start_udev
load_modules sch_netem
# Each block always contains its own offset. There are enough blocks that a corrupted one is unlikely to be
# overwritten before it is verified.
fio_with_offsets() { # FILE FIO-OPTION…
	"${paced_fio[@]}" --name=places --filename="$1" --size=64M --bs=4k --ioengine=psync --thread \
		--verify=pattern --verify_pattern=%o --verify_fatal=1 "${@:2}"
}
check "each block is initialized with its offset" fio_with_offsets /tmp/disk.img --rw=write --do_verify=0
for k in 1 2; do # a target for each path, so that one of them can be stopped
	start_tgtd $k || not_ok "tgtd starts" "$k"
	pids[k]=$tgtd_pid
	tgt_target 1 "$iqn"
	tgt_lun 1 1 /tmp/disk.img one
	tgt_open 1
done
start_initiator
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit
equals "neither connection uses a data digest" "$(cat /sys/class/iscsi_connection/*/data_digest | tr -d '\n')" 00

fio_with_offsets "/dev/mapper/$map" --direct=1 --rw=randwrite --do_verify=0 --numjobs=8 --rate_iops=40 \
	--time_based --runtime=600 >"$work/fio.log" 2>&1 &
writer=$!
nap 2
for round in 1 2; do
	check "$round: netem delays outgoing packets" tc qdisc add dev i1 root netem delay 2500ms
	nap 4
	tc qdisc del dev i1 root
	check "$round: the delayed path recovers" wait_until 20 has_active "$map" 2
	kill -STOP "${pids[2]}"
	nap 2.5
	kill -CONT "${pids[2]}"
	check "$round: the path to the stopped target recovers" wait_until 20 has_active "$map" 2
done
kill $writer
wait $writer
check "each block still contains its offset" fio_with_offsets /tmp/disk.img --rw=read
