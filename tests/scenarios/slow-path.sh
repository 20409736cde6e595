#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A path that stays slow becomes marginal, handles no I/O, and returns to use when it has recovered.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs fio jq
attach_target=iqn.2026-01.org.example:null

null_portals=2 start_null && start_proxy "${null_ports[@]}" && start_pathd || exit 1
check "login creates a map" attach "${proxy_ports[0]}"
check "two paths are usable" wait_until 5 has_usable "$map" 2
second() { ctl path list --json | jq -r ".paths[] | select(.portal == \"127.0.0.1:${proxy_ports[1]}\") | .$1"; } # FIELD
second_is() { [ "$(second state)" = "$1" ]; } # STATE
second_has_read() { [ "$(second stats.reads)" -gt "$1" ]; } # COUNT

spawn fio.log "${paced_fio[@]}" --name=reads --thread --ioengine=nbd --uri="$(uri "$map")" --rw=randread --bs=4k --size=16M \
	--iodepth=16 --rate_iops=1000 --time_based --runtime=600
check "the second path handles I/O" wait_until 10 second_has_read 0
proxy p1 delay 50 >/dev/null
check "the slow path becomes marginal" wait_until 60 second_is marginal
equals "its reason is slow" "$(second reason)" slow
equals "one event reports both latencies" "$(event_count path-slow '[0-9] ms.*[0-9] ms')" 1
check "the status reports both latencies" has_problem path-slow '[0-9] ms.*[0-9] ms'
reads=$(second stats.reads)
mark_traffic
check "I/O continues" wait_until 10 traffic_runs
equals "the slow path handles none of it" "$(second stats.reads)" "$reads"

proxy p1 pass >/dev/null
check "the recovered path is up and in use" wait_until 30 eval 'second_is up && [ "$(second in_use)" = true ]'
check "the recovered path handles I/O" wait_until 30 second_has_read "$reads"
equals "the status no longer reports it" "$(problem_count path-slow)" 0
equals "no I/O has failed" "$(map_field "$map" stats.errors)" 0
