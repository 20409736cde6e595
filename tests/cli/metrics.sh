#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the alerting rules and the dashboard for pathd-metrics. Usage: metrics.sh BUILD
set -u
build=$1
source=${PATHD_SOURCE:-$(cd "$(dirname "$0")/../.." && pwd)}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
. "$source/tests/lib/checks.sh"
needs jq promtool
rules=$source/packaging/metrics/pathd.rules.yml
board=$source/packaging/metrics/grafana-pathd.json

cp "$rules" "$source/tests/cli/metrics.test.yml" "$work"
check "the alerting rules are valid" promtool check rules "$work/pathd.rules.yml"
check "the alerts fire under the expected conditions" promtool test rules "$work/metrics.test.yml"

# Check the dashboard's queries as recording rules, with the Grafana variables replaced.
jq -r '"groups: [{name: board, rules: [", (.panels[].targets[] | "{record: a:b, expr: \(.expr | @json)},"), "]}]"' "$board" |
	sed 's/\$__rate_interval/5m/g; s/\$instance/.*/g' >"$work/board.yml"
check "the dashboard queries are valid" promtool check rules --lint=none "$work/board.yml"
# Of 100 responses per minute, 98 take 1 to 2 s and two take 2 to 4 s.
jq '[.panels[].targets[].expr | select(startswith("histogram_quantile")) | sub("\\$__rate_interval"; "5m") | sub("\\$instance"; "a")] |
	{tests: [{interval: "1m",
		input_series: [("io", "check") as $kind | {"1": 0, "2": 98, "4": 100, "+Inf": 100} | to_entries[] | {values: "0+\(.value)x40",
			series: "pathd_path_\($kind)_duration_seconds_bucket{instance=\"a\",portal=\"p\",lun=\"1\",le=\"\(.key)\"}"}],
		promql_expr_test: [range(4) as $i | {expr: "round(10 * \(.[$i]))", eval_time: "40m",
			exp_samples: [{labels: "{instance=\"a\",portal=\"p\"}", value: [15, 30][$i % 2]}]}]}]}' "$board" >"$work/quantiles.yml"
check "the dashboard quantiles match the histogram buckets" promtool test rules "$work/quantiles.yml"
equals "the dashboard panels have unique IDs" "$(jq -r '.panels[].id' "$board" | sort | uniq -d)" ""
equals "the dashboard panels do not overlap" "$(jq -r '.panels[].gridPos | range(.x; .x + .w) as $x | range(.y; .y + .h) as $y | "\($x) \($y)"' \
	"$board" | sort | uniq -d)" ""
exported=$(sed -nE 's/.*HISTOGRAM\("(pathd_[a-z_]+)".*/\1_bucket/p; t; s/.*"(pathd_[a-z_]+)".*/\1/p' "$source/tools/metrics/table.c" | sort -u)
equals "the rules and the dashboard use only existing metrics" "$(cat "$rules" "$board" | grep -oE 'pathd_[a-z_]+' | sort -u | comm -23 - <(echo "$exported"))" ""

PATHD_SOCKET=$work/nobody "$build/tools/pathd-metrics" >"$work/text" 2>/dev/null
equals "without a daemon, only pathd_up 0 is reported" "$(grep -v '^#' "$work/text")" "pathd_up 0"
check "without a daemon, promtool accepts the metrics" eval 'promtool check metrics <"$work/text"'
[ -z "${scenario_failed:-}" ]
