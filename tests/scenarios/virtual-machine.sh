#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs a QEMU guest whose disk is a map. Its data must survive path failures, a policy change and a killed daemon.
set -u
if [ "${PATHD_GUEST:-}" = yes ]; then # this part runs in the guest
	# shellcheck source=tests/kernel/lib.sh
	. "$PATHD_SOURCE/tests/kernel/lib.sh"
	load_modules virtio_blk ext4
	mkdir /disk
	check "mkfs.ext4 succeeds" mkfs.ext4 -q /dev/vda
	check "mounted" mount /dev/vda /disk || exit
	check "20 s of verified writes" fio --name=verified --directory=/disk --size=16M --rw=randwrite \
		--bs=4k --direct=1 --iodepth=16 --ioengine=libaio --rate_iops=200 --time_based=1 \
		--runtime=20 --verify=crc32c --verify_backlog=64 --verify_fatal=1 --output="$work/fio.log"
	umount /disk
	intact check "e2fsck finds no errors" e2fsck -fn /dev/vda
	exit
fi

. "$(dirname "$0")/lib.sh" "$1"
needs tgtd jq

truncate -s 128M "$work/disk.img"
start_tgtd 2 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1
start_proxy "${tgt_ports[@]}" || exit 1
start_pathd
check "login creates a map" attach "${proxy_ports[@]}" --persistent || exit 1

touch "$work/machine"
PATHD_TEST_BUILD=$(dirname "$1") "$targets_source/../kernel/boot" --limit 200 --disk "$work/run/nbd/$map.sock" "$0" \
	>"$work/machine" &
machine=$!
check "the guest boots and mounts its disk" wait_until 60 grep -x "ok mounted" "$work/machine"
sleep 2
proxy p0 drop >/dev/null
sleep 3
check "set round-robin during a path failure" ctl policy set "$map" round-robin
proxy p0 pass >/dev/null
check "both paths recover" wait_until 10 has_usable "$map" 2
proxy p1 down >/dev/null
sleep 1
proxy p1 pass >/dev/null
sleep 1
kill_pathd
start_pathd
wait $machine
cat "$work/machine"
