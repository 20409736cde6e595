#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The target's backing device holds a write of the victim, but completes flushes at once. After a fence has
# succeeded, that write must not be stored. On tgt, the first fence times out, and its retry finds no key.
# Usage: fence-slow-write.sh lio|stalled|tgt
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

medium() { dd "if=$loop" bs=4k skip=256 count=1 iflag=direct status=none | od -An -tu1 -N1 | tr -d ' '; }
holds_write() { [ "$(dmsetup status slow | awk '$3 == "delay" { print $5 }')" -gt 0 ]; }

declare -A delays_ms=([lio]=7000 [stalled]=11000 [tgt]=50000)
delay_ms=${delays_ms[$1]}
network 2
start_udev
load_modules loop dm-mod dm-delay
truncate -s 32M /tmp/slow.img
loop=$(losetup --find --show /tmp/slow.img)
dmsetup create --noudevsync slow <<-TABLE
	0 2048 linear $loop 0
	2048 2048 delay $loop 2048 0 $loop 2048 $delay_ms $loop 2048 0
	4096 61440 linear $loop 4096
TABLE
dmsetup mknodes
if [ "$1" != tgt ]; then
	lio_block_disk slow /dev/mapper/slow
	lio_target "$iqn" 2 slow
else
	start_tgtd && tgt_target 1 "$iqn" || exit
	tgt --op new --mode logicalunit --tid 1 --lun 1 -b /dev/mapper/slow --bsoflags direct && tgt_open 1 || exit
fi
start_a
start_node b 2
for node in a b; do
	for k in 1 2; do at $node ctl login "$iqn" --no-discovery --portal "10.0.$k.2" >&2; done
done
check "a map with two paths is created" wait_map 2 6 || exit
shared=$(map_field "$map" wwid)
for node in a b; do check "node $node is unfenced" at $node agent on $node || exit; done

on b write_to "$shared" >&2 &
check "the device holds a write of node b" wait_until 3 holds_write || exit
kill -STOP "$pid_b"
[ "$1" != tgt ] || refused "the first fence times out" "LOGICAL UNIT RESET" 1 agent off b
check "a fence succeeds" wait_until 6 agent off b
before=$(medium)
if [ "$1" = stalled ]; then
	nap 60
	expected_failure "a fence waits only 8 s for the backing device of LIO" "expected '$before'" \
		equals "the data does not change after the fence" "$(medium)" "$before"
else
	intact check "the device holds no write after the fence" eval '! holds_write'
	nap 60
	intact equals "the data does not change after the fence" "$(medium)" "$before"
fi
check "node a writes" dd if=/dev/zero "of=/dev/mapper/$map" bs=4k count=1 oflag=direct conv=notrunc,nocreat
end_node b KILL || :
