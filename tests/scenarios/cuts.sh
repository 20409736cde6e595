#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Breaks connections at random, a thousand times, under verified writes. There must be no I/O error, no data
# corruption, and no file descriptor or memory leak.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd fio jq

cuts=${PATHD_TEST_CUTS:-1000}
traffic_iops=2000 # most cuts must hit a command in flight
truncate -s 128M "$work/disk.img"
fill_tgtd() { tgt_closed 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" && tgt_open 1; }
# tgtd occasionally crashes when connections close.
restart_crashed_tgtd() {
	kill -0 "$tgtd_pid" 2>/dev/null && return
	echo "tgtd exited after $i disconnects: $(tail -1 "$work/tgtd.log")" >&2
	start_tgtd 4 again && fill_tgtd
}
start_tgtd 4 && fill_tgtd || exit 1
start_proxy "${tgt_ports[@]}" || exit 1
# Limit the reconnect backoff. It grows with repeated failures, and soon no session would be left to break.
start_pathd - <<CONF
[session]
reinstate-timeout = 20s
reconnect-max = 80ms
[map]
marginal-failures = 0
CONF
check "login creates a map" attach "${proxy_ports[@]}"
resident() { awk '/^VmRSS/ { print $2 }' "/proc/$pathd_pid/status"; }
descriptors() { find "/proc/$pathd_pid/fd" -mindepth 1 | wc -l; }
no_clients() { [ "$(map_field "$map" stats.clients)" = 0 ]; }
start_traffic 3000 || exit 1
stop_traffic "no I/O error before the disconnects"
wait_until 5 no_clients
resident_before=$(resident)
descriptors_before=$(descriptors)
start_traffic 3000 || exit 1
RANDOM=${PATHD_TEST_SEED:-7}
for ((i = 0; i < cuts; i++)); do
	path=p$((RANDOM % 4))
	if ((RANDOM % 2)); then
		proxy $path reset >/dev/null
	else
		proxy $path cut $((RANDOM % 20000 + 1)) >/dev/null
	fi
	sleep 0.0$((RANDOM % 5))
	restart_crashed_tgtd
	[ -d "/proc/$fio_pid" ] || break
done
equals "I/O runs through all $cuts disconnects" "$i" "$cuts"
proxy all pass >/dev/null
check "all paths recover" wait_until 10 eval 'restart_crashed_tgtd; has_usable "$map" 4'
stop_traffic "$cuts disconnects: no I/O error or data corruption"
wait_until 5 no_clients
wait_until 3 eval '[ "$(descriptors)" = "$descriptors_before" ]'
equals "no file descriptor leak" "$(descriptors)" "$descriptors_before"
at_most "no memory leak: RSS growth (kB)" $(($(resident) - resident_before)) 8192
