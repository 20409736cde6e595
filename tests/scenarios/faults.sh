#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Injects every network fault under verified I/O on four paths. No I/O may fail, and the path must recover.
# A fault stays active until the path has failed and its I/O has completed on the other paths.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd fio jq

truncate -s 128M "$work/disk.img"
start_tgtd 4 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1
start_proxy "${tgt_ports[@]}" || exit 1
# A connection that is closed must fail over without waiting for either timer.
start_pathd - <<CONF
[session]
path-timeout = 10min
reinstate-timeout = 10min
[map]
marginal-failures = 0
CONF
check "login creates a map" attach "${proxy_ports[@]}"
equals "four paths are usable" "$(usable_paths "$map")" 4

portal=127.0.0.1:${proxy_ports[1]}
p1_session() { ctl session list --json | jq -r ".sessions[] | select(.portal == \"$portal\") | $1"; } # FILTER
p1_reads() { ctl path list --json | jq ".paths[] | select(.portal == \"$portal\") | .stats.reads"; }
p1_dropped_since() { [ "$(p1_session .drops)" -gt "$1" ]; }
p1_read_since() { [ "$(p1_reads)" -ge $(($1 + 2)) ]; }
inject() { # PROXY-COMMAND...
	local command
	for command; do
		# shellcheck disable=SC2086
		proxy p1 $command >/dev/null
	done
}
fail_over() { # NAME PROXY-COMMAND...
	local name=$1 drops
	drops=$(p1_session .drops)
	inject "${@:2}"
	check "$name: the connection fails" wait_until 5 p1_dropped_since "$drops"
	check "$name: I/O completes during the fault" io_completes
	inject pass
	check "$name: the path recovers" wait_until 8 has_usable "$map" 4
}
declare -A began=() lasted=()
time_out() { # NAME PROXY-COMMAND...: a fault that only a timeout detects
	began[$1]=$(epoch_ms)
	fail_over "$@"
	lasted[$1]=$(($(epoch_ms) - ${began[$1]}))
}
slow_down() { # NAME PROXY-COMMAND: the path is slow but alive
	inject "$2"
	check "$1: reads complete on the slow path" wait_until 8 p1_read_since "$(p1_reads)"
	inject pass
	check "$1: I/O completes afterwards" io_completes
	check "$1: four paths are usable" wait_until 8 has_usable "$map" 4
}

start_traffic 3000 || exit 1
fail_over "reset" reset
fail_over "refused" down
fail_over "orderly close (FIN)" fin
fail_over "disconnect in the middle of a PDU" "cut 10001"
stop_traffic "closed connections: no I/O error"

cat >"$work/pathd.conf" <<CONF
[session]
path-timeout = 500ms
nop-timeout = 500ms
reinstate-timeout = 10min
[map]
marginal-failures = 0
CONF
check "reload with short timeouts" ctl reload
start_traffic 3000 || exit 1
time_out "unresponsive portal" silent "stop c2s"
time_out "dropped packets" drop
time_out "black hole" blackhole
time_out "data loss towards the target" "lose c2s"
time_out "data loss towards the initiator" "lose s2c"
time_out "stalled responses" "stop s2c"
check "set round-robin, which does not skip a slow path" ctl policy set "$map" round-robin
slow_down "delay" "delay 30"
slow_down "low bandwidth" "drip s2c 64"
stop_traffic "unresponsive and slow connections: no I/O error"
# test-netlink-watch.c checks the exact timeout. This limit, eight times path-timeout, shows that the
# configured value reaches the session and that failover adds no long wait.
for name in "${!began[@]}"; do
	at_most "$name: maximum I/O latency (ms)" "$(stall "${began[$name]}" "${lasted[$name]}")" 4000
done
equals "status reports four usable paths at the end" "$(ctl status --json | jq -r .counts.paths_usable)" 4
