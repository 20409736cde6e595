#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the metrics that a scraper receives while a path fails.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd tgtadm jq curl nbdcopy systemd-socket-activate promtool

truncate -s 64M "$work/disk.img"
start_tgtd 2 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1
start_proxy "${tgt_ports[@]}" || exit 1
start_pathd - <<CONF
[session]
path-timeout = 500ms
reconnect-max = 1s
[map]
verify-interval = 200ms
# Keep the delayed path in use, so that its failure counts as a failover.
policy = round-robin
marginal-failures = 0
CONF
reserve_port || exit 1
url=http://127.0.0.1:$port/metrics
spawn metrics.log systemd-socket-activate --accept --inetd -l "127.0.0.1:$port" \
	-E "PATHD_SOCKET=$work/run/pathd.sock" "$scenario_build/tools/pathd-metrics"
wait_until 5 listens "$port" || exit 1

scrape() { curl -sS --fail --max-time 60 "$url" >"$work/metrics"; }
has_metric() { scrape && grep -qE "^$1\$" "$work/metrics"; } # PATTERN
check "login creates a map" attach "${proxy_ports[@]}"
path="map=\"$map\",target=\"$iqn\",portal=\"127.0.0.1:${proxy_ports[1]}\",from=\"\",lun=\"1\""

exec {silent}<>"/dev/tcp/127.0.0.1/$port"
check "an idle connection does not block a scrape" has_metric 'pathd_up 1'
exec {silent}>&-
check "the map state is ok" has_metric "pathd_map_state\{map=\"$map\",state=\"ok\"\} 1"
check "two paths are reported as usable" has_metric "pathd_map_paths_usable\{map=\"$map\"\} 2"
check "promtool accepts the metrics" eval 'promtool check metrics <"$work/metrics"'

check "read the whole map" nbdcopy "$(uri "$map")" null:
check "the path's wait time is nonzero" has_metric "pathd_path_wait_seconds_total\{$path\} [0-9.]*[1-9][0-9]*"

value() { grep -F "pathd_path_$1{$path${2:+,le=\"$2\"}} " "$work/metrics" | cut -d' ' -f2; } # NAME [BOUND]: from the last scrape
equals "each read is in the histogram" "$(value io_duration_seconds_bucket +Inf)" "$(value reads_total)"
equals "the histogram sum equals the wait time" "$(value io_duration_seconds_sum)" "$(value wait_seconds_total)"

# The delay is 10 ms in each direction. A slow host can only increase it.
quick() { value "$1_duration_seconds_bucket" 0.016777216; } # io|check
slow() { echo $(($(value "$1_duration_seconds_count") - $(quick "$1"))); }
proxy p1 delay 10 >/dev/null
scrape
reads=$(value reads_total) quick_reads=$(quick io) slow_checks=$(slow check)
check "slow path: read the whole map" nbdcopy "$(uri "$map")" null:
check "slow path: path checks are counted as slow" wait_until 10 eval 'scrape && [ "$(slow check)" -ge $((slow_checks + 3)) ]'
at_least "slow path: reads are counted" "$(value io_duration_seconds_count)" $((reads + 1))
equals "slow path: no read is counted as fast" "$(quick io)" "$quick_reads"
proxy p1 delay 0 >/dev/null

proxy p1 down >/dev/null
check "failed path: one path is reported as usable" wait_until 10 has_metric "pathd_map_paths_usable\{map=\"$map\"\} 1"
check "failed path: two paths are still expected" has_metric "pathd_map_paths_expected\{map=\"$map\"\} 2"
check "failed path: pathd_path_usable is 0" has_metric "pathd_path_usable\{$path\} 0"
check "failed path: one failover is counted" has_metric "pathd_map_failovers_total\{map=\"$map\"\} 1"
check "failed path: login failures are counted by cause" wait_until 10 has_metric 'pathd_login_failures_total\{cause="[a-z-]+"\} [1-9][0-9]*'
proxy p1 pass >/dev/null
check "recovered path: pathd_path_usable is 1" wait_until 10 has_metric "pathd_path_usable\{$path\} 1"
check "promtool accepts the metrics after a failover" eval 'promtool check metrics <"$work/metrics"'

# Concurrent runs, as cron starts them if one run takes long.
run_concurrently() {
	local run runs=()
	for run in {1..24}; do
		PATHD_SOCKET=$work/nobody "$scenario_build/tools/pathd-metrics" --textfile "$work/pathd.prom" &
		runs+=($!)
	done 2>"$work/at-once"
	wait "${runs[@]}"
	! grep -F pathd.prom "$work/at-once"
}
check "concurrent --textfile runs do not conflict" run_concurrently

end_pathd
check "daemon stopped: pathd_up is 0" has_metric 'pathd_up 0'
equals "daemon stopped: no other metric is reported" "$(grep -vc '^#' "$work/metrics")" 1
