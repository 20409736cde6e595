#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that the charts in README.md and docs/performance.md show the recorded measurements.
set -u
source=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/lib/checks.sh
. "$source/tests/lib/checks.sh"

chart() { "$source/tests/bench/chart" "$@"; }

equals "comparison.svg is drawn from comparison.txt and fault-sweep.txt" \
	"$(chart "$source"/docs/{comparison,fault-sweep}.txt | cmp - "$source/docs/comparison.svg" 2>&1)" ""
equals "scale.svg is drawn from scale.txt" \
	"$("$source/tests/bench/plot-scale" <"$source/docs/scale.txt" | cmp - "$source/docs/scale.svg" 2>&1)" ""
equals "fault-sweep.svg is drawn from fault-sweep.txt" \
	"$("$source/tests/bench/plot-fault-sweep" <"$source/docs/fault-sweep.txt" | cmp - "$source/docs/fault-sweep.svg" 2>&1)" ""
equals "policies.svg is drawn from policies.txt" \
	"$("$source/tests/bench/plot-policies" <"$source/docs/policies.txt" | cmp - "$source/docs/policies.svg" 2>&1)" ""
equals "commands.svg is drawn from commands.txt" \
	"$("$source/tests/bench/plot-commands" <"$source/docs/commands.txt" | cmp - "$source/docs/commands.svg" 2>&1)" ""
refused "plot-policies draws a table" ">3 MB/s<" 0 "$source/tests/bench/plot-policies" \
	<<<$'| Second path | Load | Ideal | a | b |\n| --- |\n| equal | mixed | 5 | 1 / 2 | 3 / 4 |'
refused "a missing curve is an error" verified-shared-black 1 chart "$source/docs/comparison.txt"
refused "a missing figure is an error" window-read-pathd 1 chart "$source/docs/fault-sweep.txt"

cp "$source/tests/bench/compare" "$work"
compare_with() { # COMMANDS: they replace each benchmark
	printf '#!/bin/sh\n%s\n' "$1" | tee "$work"/{failover,scale,policies,faults} >"$work/engine"
	chmod +x "$work"/{failover,scale,policies,faults,engine}
	"$work/compare"
}
check "compare accepts a missed goal" compare_with 'echo figure a 2 ms goal 1 miss; exit 1'
refused "compare fails if a benchmark does not start" failover 1 compare_with 'exit 1'
refused "compare fails if a figure has no value" failover 1 compare_with 'echo figure a none ms goal - miss'
refused "compare fails if a part is skipped" failover 1 compare_with 'echo figure a 2 ms goal - ok; echo skip b'
