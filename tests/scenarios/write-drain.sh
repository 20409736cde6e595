#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The write drain survives an outage of all paths, in the engine data plane. See tests/lib/write-drain.sh.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/write-drain.sh"
needs tgtd qemu-io jq

outage() { proxy all "$([ "$1" = on ] && echo down || echo pass)" >/dev/null; }
write_block() { timeout 120 qemu-io -f raw -c "write -s $1 $(($2 * 4096)) 4k" "$(uri "$map")"; }
write_is_in_flight() { [ "$(map_field "$map" stats.inflight)" -gt 0 ]; }

disk=$work/disk.img
truncate -s 16M "$disk"
export LD_PRELOAD=$targets_bin/slow-disk.so
start_tgtd 2 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$disk" || exit 1
unset LD_PRELOAD
start_proxy "${tgt_ports[@]}" || exit 1
start_pathd - <<<"$write_drain_config"
check "login creates a map" attach "${proxy_ports[@]}" --persistent || exit 1
check "two paths are usable" wait_until 10 has_usable "$map" 2

check_queued_write
check_failed_write
check_crash
