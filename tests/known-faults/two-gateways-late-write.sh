#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: two tgt gateways export one volume with the same target name and serial number, as is
# usual in front of Ceph. Both report portal group tag 1. The connection to the first gateway fails
# while its disk needs 4 s for a write. The client then writes newer data to the same block.
# Right result: the newer data stays. A login at the second gateway aborts nothing on the first, so
# unless the portals are known to share their sessions, the write waits for reinstate-timeout (5 s).
. "$(dirname "$0")/lib/host.sh"
fails_today data-on-disk=slow

start_gateway() { start_tgtd 1 && tgt_closed 1 "$iqn" && tgt_lun 1 1 "$work/disk" "" volume-1 && tgt_open 1; }
on_disk() { dd if="$work/disk" bs=4 skip=$((1 << 18)) count=1 status=none | tr -d '\0'; }
old_data_is_on_disk() { [ "$(on_disk)" = slow ]; }

truncate -s 16M "$work/disk"
LD_PRELOAD=$targets_bin/slow-disk.so setup start_gateway
slow_port=${tgt_ports[0]}
setup start_gateway
setup start_proxy "$slow_port" "${tgt_ports[0]}"
start_pathd
setup attach "${proxy_ports[@]}"
setup wait_until 2 has_usable "$map" 2
fast_path=$(ctl path list --json | jq -r --arg port ":${proxy_ports[1]}" '.paths[] | select(.portal | contains($port)) | .name')
setup ctl path fail "$fast_path"

# slow-disk.so delays the first write of a block that starts with this text.
printf 'slow 4000;' >"$work/old"
truncate -s 4096 "$work/old"
spawn client.log timeout 60 qemu-io -f raw -c "write -s $work/old 1M 4k" -c "write -P 0x4e 1M 4k" -c flush "$(uri "$map")"
client_pid=$spawned
setup wait_until 2 map_counter_exceeds inflight 0
setup ctl path reinstate "$fast_path"
setup proxy p0 down
setup wait "$client_pid"
within 6 old_data_is_on_disk
expect data-on-disk "$(on_disk)" NNNN
finish
