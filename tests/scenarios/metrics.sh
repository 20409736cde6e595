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
path-timeout = 500
reconnect-max = 1000
[map]
verify-interval = 200
CONF
reserve_port || exit 1
url=http://127.0.0.1:$port/metrics
spawn metrics.log systemd-socket-activate --accept --inetd -l "127.0.0.1:$port" \
	-E "PATHD_SOCKET=$work/run/pathd.sock" "$scenario_build/tools/pathd-metrics"
wait_until 5 listens "$port" || exit 1

scrape() { curl -sS --fail --max-time 60 "$url" >"$work/metrics"; }
tells() { scrape && grep -qE "^$1\$" "$work/metrics"; } # PATTERN
check "login" attach "${proxy_ports[@]}"
path="map=\"$map\",target=\"$iqn\",portal=\"127.0.0.1:${proxy_ports[1]}\",from=\"\",lun=\"1\""

exec {silent}<>"/dev/tcp/127.0.0.1/$port"
check "who says nothing holds up nobody" tells 'pathd_up 1'
exec {silent}>&-
check "all is well" tells "pathd_map_state\{map=\"$map\",state=\"ok\"\} 1"
check "both paths are there" tells "pathd_map_paths_usable\{map=\"$map\"\} 2"
check "a scraper can read it" eval 'promtool check metrics <"$work/metrics"'

check "a reader of the map" nbdcopy "$(uri "$map")" null:
check "reads take time" tells "pathd_path_wait_seconds_total\{$path\} [0-9.]*[1-9][0-9]*"

value() { grep -F "pathd_path_$1{$path${2:+,le=\"$2\"}} " "$work/metrics" | cut -d' ' -f2; } # NAME [BOUND]: from the last scrape
equals "each read is in the histogram" "$(value io_duration_seconds_bucket +Inf)" "$(value reads_total)"
equals "with the time that it took" "$(value io_duration_seconds_sum)" "$(value wait_seconds_total)"

# The delay is 10 ms in each direction. A slow host can only increase it.
quick() { value "$1_duration_seconds_bucket" 0.016777216; } # io|check
slow() { echo $(($(value "$1_duration_seconds_count") - $(quick "$1"))); }
proxy p1 delay 10 >/dev/null
scrape
reads=$(value reads_total) quick_reads=$(quick io) slow_checks=$(slow check)
check "a reader over a slow path" nbdcopy "$(uri "$map")" null:
check "its tests are slow" wait_until 10 eval 'scrape && [ "$(slow check)" -ge $((slow_checks + 3)) ]'
at_least "it has had reads" "$(value io_duration_seconds_count)" $((reads + 1))
equals "and none of them was quick" "$(quick io)" "$quick_reads"
proxy p1 delay 0 >/dev/null

proxy p1 down >/dev/null
check "a lost path is told" wait_until 10 tells "pathd_map_paths_usable\{map=\"$map\"\} 1"
check "of those expected" tells "pathd_map_paths_expected\{map=\"$map\"\} 2"
check "by its portal" tells "pathd_path_usable\{$path\} 0"
check "as a failover" tells "pathd_map_failovers_total\{map=\"$map\"\} 1"
check "logins fail, and why" wait_until 10 tells 'pathd_login_failures_total\{cause="[a-z-]+"\} [1-9][0-9]*'
proxy p1 pass >/dev/null
check "it comes back" wait_until 10 tells "pathd_path_usable\{$path\} 1"
check "a scraper can read all this" eval 'promtool check metrics <"$work/metrics"'

# Concurrent runs, as cron starts them if one run takes long.
at_once() {
	local run runs=()
	for run in {1..24}; do
		PATHD_SOCKET=$work/nobody "$scenario_build/tools/pathd-metrics" --textfile "$work/pathd.prom" &
		runs+=($!)
	done 2>"$work/at-once"
	wait "${runs[@]}"
	! grep -F pathd.prom "$work/at-once"
}
check "runs at the same time leave each other's file alone" at_once

end_pathd
check "a daemon that ended is down, and nothing else is told" tells 'pathd_up 0'
equals "not even that maps are gone" "$(grep -vc '^#' "$work/metrics")" 1
