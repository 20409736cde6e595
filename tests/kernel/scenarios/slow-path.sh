#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A path that stays slow becomes marginal and handles no I/O, takes over when the other path fails, and
# returns to use when it has recovered.
. "$(dirname "$0")/../lib.sh" "$@"

network 2
load_modules sch_netem
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_pathd
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit
second_is() { ctl path list --output portal,state | grep -qE "^10.0.2.2:3260\s+$1"; } # STATE
second_sectors() { sectors "/dev/$(disks_of 2)" | cut -d ' ' -f 2; }
second_handles_io() { [ "$(second_sectors)" -gt $(($1 + 80)) ]; } # SECTORS-BEFORE
path_groups() { dmsetup table "$map" | grep -o queue-length | wc -l; }
has_groups() { [ "$(path_groups)" = "$1" ]; } # N

traffic_iops=10
check "background I/O starts" start_traffic 600
in_target tc qdisc add dev t2 root netem delay 100ms
check "the slow path gets a separate path group" wait_until 90 has_groups 2
check "the slow path is marginal" second_is marginal
check "the status reports both latencies" has_problem path-slow '[0-9] ms.*[0-9] ms'
check "the kernel can still use both paths" has_active "$map" 2
wait_for_outstanding_io
before=$(second_sectors)
wait_for_outstanding_io
equals "the slow path handles no I/O" "$(second_sectors)" "$before"

fault refuse on 1
check "the slow path takes over" wait_until 60 second_handles_io "$before"
fault refuse off 1
in_target tc qdisc del dev t2 root
check "both paths recover" wait_until 60 eval 'has_active "$map" 2 && has_groups 1'
check "the recovered path is up" second_is up
before=$(second_sectors)
check "the recovered path handles I/O" wait_until 30 second_handles_io "$before"
equals "the slow path was reported once" "$(event_count path-slow)" 1
stop_traffic "no I/O error"
