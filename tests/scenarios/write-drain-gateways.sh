#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Two tgt gateways export one volume with the same target name, serial number and portal group tag, as is
# usual in front of Ceph. A login at one of them aborts nothing on the other, so it confirms no write drain.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd qemu-io jq

start_gateway() { start_tgtd 1 && tgt_closed 1 "$iqn" && tgt_lun 1 1 "$work/disk" "" volume-1 && tgt_open 1; }
on_disk() { dd if="$work/disk" bs=4 skip=$((1 << 18)) count=1 status=none | tr -d '\0'; }
write_is_in_flight() { [ "$(map_field "$map" stats.inflight)" -gt 0 ]; }
# Starts two writes to one block on the first gateway, whose disk delays the first for MS. Sets $writer.
write_twice() { # MS
	ctl path fail "$second_path" >/dev/null
	printf 'slow %s;' "$1" >"$work/old"
	truncate -s 4096 "$work/old"
	timeout 120 qemu-io -f raw -c "write -s $work/old 1M 4k" -c "write -P 0x4e 1M 4k" -c flush "$(uri "$map")" \
		>>"$work/writer.log" 2>&1 &
	writer=$!
	wait_until 10 write_is_in_flight && ctl path reinstate "$second_path"
}

truncate -s 16M "$work/disk"
LD_PRELOAD=$targets_bin/slow-disk.so start_gateway || exit 1
first_port=${tgt_ports[0]} first_pid=$tgtd_pid
start_gateway && start_proxy "$first_port" "${tgt_ports[0]}" || exit 1
start_pathd - <<CONF
[session]
reinstate-timeout = 3s
drain-login-timeout = 4s
nop-timeout = 2s
CONF
check "login creates a map" attach "${proxy_ports[@]}" || exit 1
check "two paths are usable" wait_until 10 has_usable "$map" 2
second_path=$(ctl path list --json | jq -r ".paths[] | select(.portal == \"127.0.0.1:${proxy_ports[1]}\") | .name")

check "a slow write is in flight on the first gateway" write_twice 2500
proxy p0 down >/dev/null
check "the writes complete on the second gateway" wait "$writer"
equals "the second gateway does not confirm the write drain" "$(drain_timeouts)" 1
intact equals "the block has the newer data" "$(on_disk)" NNNN
proxy p0 pass >/dev/null
check "the first path recovers" wait_until 10 has_usable "$map" 2

# The kernel of a hung gateway still accepts TCP connections, which is not a response from the target.
check "a write is in flight before the first gateway hangs" write_twice 60000
kill -STOP "$first_pid"
check "the writes complete while the gateway hangs" wait "$writer"
equals "the wait for the hung gateway times out" "$(drain_timeouts)" 2
end_spawned "$first_pid" KILL
