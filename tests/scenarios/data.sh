#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests a map from the client side: block sizes, identical copies, concurrent clients and different tools.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd nbdcopy nbdinfo qemu-img qemu-io fio jq

head -c 48M /dev/urandom >"$work/random"
start_tgtd 2 && tgt_target 1 "$iqn" || exit 1
truncate -s 64M "$work/disk512.img" "$work/disk4096.img"
tgt_lun 1 1 "$work/disk512.img" 512 && tgt_lun 1 2 "$work/disk4096.img" 4096 || exit 1
start_pathd
check "login creates a map" attach "${tgt_ports[@]}"
equals "two LUNs yield two maps" "$(maps | wc -l)" 2
for map in $(maps); do
	block=$(map_field "$map" block_size_bytes)
	uri=$(uri "$map")
	equals "export size, $block-byte blocks" "$(nbdinfo --size "$uri")" 67108864
	equals "minimum request size, $block-byte blocks" \
		"$(nbdinfo --json "$uri" | jq -r '.exports[0].block_size_minimum')" "$block"
	check "nbdcopy writes, $block-byte blocks" nbdcopy --flush "$work/random" "$uri" || continue
	check "qemu-img compares equal, $block-byte blocks" qemu-img compare -f raw -F raw "$work/random" "$uri"
	check "nbdcopy reads, $block-byte blocks" nbdcopy "$uri" "$work/copy" &&
		intact check "data read matches data written, $block-byte blocks" cmp -n $((48 << 20)) "$work/random" "$work/copy"
	intact check "the target's backing file contains the data, $block-byte blocks" cmp -n $((48 << 20)) "$work/random" "$work/disk$block.img"
	check "qemu-img info, $block-byte blocks" qemu-img info "$uri"
	check "write zeroes, $block-byte blocks" qemu-io -f raw -c "write -z 1M 4M" -c "read -P 0 1M 4M" "$uri"
	check "discard, $block-byte blocks" qemu-io -f raw -c "discard 8M 1M" -c flush "$uri"
	check "large requests, $block-byte blocks" qemu-io -f raw -c "write -P 0x5a 0 16M" -c "read -P 0x5a 0 16M" "$uri"
	check "FUA and flush, $block-byte blocks" fio --name=s --ioengine=nbd --uri="$uri" --rw=randwrite --bs=$block --size=2M \
		--iodepth=8 --fsync=16 --verify=crc32c --do_verify=1 --verify_fatal=1 --output="$work/fio.out" --aux-path="$work"
	check "the export can be opened by WWID, $block-byte blocks" \
		nbdinfo "nbd+unix:///$(map_field "$map" wwid)?socket=$work/run/nbd/$map.sock"
	refused "an unknown export is rejected, $block-byte blocks" "." 1 \
		nbdinfo "nbd+unix:///nobody?socket=$work/run/nbd/$map.sock"
	check "listing exports, $block-byte blocks" nbdinfo --list "nbd+unix:///?socket=$work/run/nbd/$map.sock"
done
map=$(maps | head -1)
fio --name=one --ioengine=nbd --uri="$(uri "$map")" --rw=randwrite --bs=4k --offset=0 --size=16M --iodepth=16 --verify=crc32c \
	--do_verify=1 --verify_fatal=1 --output="$work/one.out" --aux-path="$work" >"$work/fio.log" 2>&1 &
first=$!
check "concurrent clients: the second verifies its data" fio --name=two --ioengine=nbd --uri="$(uri "$map")" --rw=randwrite --bs=4k --offset=32M --size=16M \
	--iodepth=16 --verify=crc32c --do_verify=1 --verify_fatal=1 --output="$work/two.out" --aux-path="$work"
check "concurrent clients: the first verifies its data" wait $first
check "map set --alias succeeds" ctl map set "$map" --alias database
check "the export can be opened by alias" nbdinfo "nbd+unix:///database?socket=$work/run/nbd/$map.sock"
check "map rename succeeds" ctl map rename "$map" data.1
check "a renamed map is exported under its new name" nbdinfo "nbd+unix:///?socket=$work/run/nbd/data.1.sock"
qemu-io -f raw -c "read 0 4k" -c "sleep 300000" "$(uri data.1)" >/dev/null 2>&1 &
client=$!
wait_until 3 eval '[ "$(map_field data.1 stats.clients)" = 1 ]'
fails_with "lun detach --map-only fails while the map is in use" map-in-use ctl lun detach --map-only data.1
fails_with "logout fails while the map is in use" last-session ctl logout "$iqn"
check "logout --force succeeds while the map is in use" ctl logout "$iqn" --force
kill $client 2>/dev/null
wait $client 2>/dev/null || true
