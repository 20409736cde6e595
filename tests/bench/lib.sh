# SPDX-License-Identifier: LGPL-2.1-or-later
# Helpers for all benchmarks. Usage: . "$(dirname "$0")/lib.sh"
# Parses --build DIR, --rounds N, --seconds S, --only PATTERN and --help, builds, and loads targets.sh. To
# add options that take one value each, define the function bench_option and put their help text in
# $bench_options.
# Each result is printed as a line: figure NAME VALUE UNIT goal GOAL ok|miss
set -u

bench_source=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
bench_build_dir=${PATHD_BENCH_BUILD:-$bench_source/build-bench}
rounds=3
seconds=1
only=''
client_cpu=0
target_cpu=1
missed=0

bench_usage() {
	cat <<-TEXT
	usage: tests/bench/$(basename "$0") [--build DIR] [--rounds N] [--seconds S] [--only PATTERN]
	$bench_about
	  --build DIR     directory of the release build (default build-bench)
	  --rounds N      rounds, each run in both orders; the median is reported (default $rounds)
	  --seconds S     duration of each measurement (default $seconds)
	  --only PATTERN  measure only the figures whose name matches this shell pattern
	TEXT
	[ -z "${bench_options:-}" ] || echo "$bench_options"
}

bench_begin() { # ARGUMENT…
	while [ $# -gt 0 ]; do
		case $1 in
		--build) bench_build_dir=${2:?"--build needs a directory"}; shift ;;
		--rounds) rounds=${2:?"--rounds needs a number"}; shift ;;
		--seconds) seconds=${2:?"--seconds needs a number"}; shift ;;
		--only) only=${2:?"--only needs a pattern"}; shift ;;
		-h | --help) bench_usage; exit 0 ;;
		*)
			if [ -z "${bench_options:-}" ] || ! bench_option "$1" "${2:-}"; then
				echo "$(basename "$0"): unknown argument '$1'" >&2
				bench_usage >&2
				exit 2
			fi
			shift
			;;
		esac
		shift
	done
	bench_build
	[ "$(nproc)" -gt 1 ] || target_cpu=0
	. "$bench_source/tests/targets/targets.sh" "$bench_build_dir"
	targets_begin
	bench_bin=$bench_build_dir/tests/bench
}

bench_programs() { # the installed programs, the virtual clock, the load generators and the test targets
	meson introspect "$bench_build_dir" --targets | jq -r --arg prefix "$bench_build_dir/" '.[] |
		select(.installed or .name == "uml-clock" or (.defined_in | test("/tests/(bench|targets)/"))) | .filename[0] | ltrimstr($prefix)'
}
bench_build() {
	mkdir -p "$bench_build_dir"
	bench_build_dir=$(cd "$bench_build_dir" && pwd)
	if [ ! -f "$bench_build_dir/build.ninja" ]; then
		"$bench_source/tools/packages" build demo test test-all ||
			echo "some packages are missing; benchmarks that need them are skipped" >&2
		meson setup "$bench_build_dir" "$bench_source" -Dbuildtype=release -Dunit-tests=false \
			>"$bench_build_dir/setup.log" 2>&1 ||
			{ echo "meson: $(tail -1 "$bench_build_dir/setup.log")" >&2; exit 1; }
	fi
	ninja -C "$bench_build_dir" $(bench_programs) >"$bench_build_dir/ninja.log" 2>&1 ||
		{ echo "build: $(grep -m1 -E 'error:|FAILED' "$bench_build_dir/ninja.log")" >&2; exit 1; }
}

bench_end() { [ $missed -eq 0 ]; }

# shellcheck disable=SC2053 # a pattern
is_selected() { [ -z "$only" ] || [[ $1 == $only ]]; }

figure() { # NAME VALUE UNIT GOAL: passes if VALUE is at most GOAL; "-" only requires a value
	local verdict=ok
	if [ -z "$2" ] || { [ "$4" != - ] && ! awk -v v="$2" -v g="$4" 'BEGIN { exit !(v <= g) }'; }; then
		verdict=miss
		missed=$((missed + 1))
	fi
	echo "figure $1 ${2:-none} $3 goal $4 $verdict"
}

skip() { echo "skip $1: $2"; }

median() { printf '%s\n' "$@" | sort -g | awk '{ v[NR] = $1 } END { print v[int((NR + 1) / 2)] }'; }
ratio() { awk -v a="$1" -v b="$2" 'BEGIN { if (a > 0 && b > 0) printf "%.3f", a / b }'; }
difference() { awk -v a="$1" -v b="$2" 'BEGIN { printf "%.3f", a - b }'; }

# Prints the number that follows the word $1 in a load generator's output.
field() { sed -nE "s/.*\b$1 ([0-9.]+).*/\1/p"; }
cpu_of() { "$@" | field cpu_us_per_io; }

# compare FUNCTION-A FUNCTION-B: runs both in interleaved rounds, in both orders. Each function prints CPU
# microseconds per I/O. Sets $value_a, $value_b, $value_ratio and $value_difference to the medians over the
# rounds. If a run fails, they stay empty, which is reported as a miss.
compare() {
	local as=() bs=() ratios=() differences=() a b
	value_a='' value_b='' value_ratio='' value_difference=''
	for _ in $(seq "$rounds"); do
		a=$("$1") && b=$("$2") && [ -n "$a" ] && [ -n "$b" ] || return 0
		as+=("$a"); bs+=("$b"); ratios+=("$(ratio "$a" "$b")")
		differences+=("$(difference "$a" "$b")")
		b=$("$2") && a=$("$1") && [ -n "$a" ] && [ -n "$b" ] || return 0
		as+=("$a"); bs+=("$b"); ratios+=("$(ratio "$a" "$b")")
		differences+=("$(difference "$a" "$b")")
	done
	value_a=$(median "${as[@]}")
	value_b=$(median "${bs[@]}")
	value_ratio=$(median "${ratios[@]}")
	value_difference=$(median "${differences[@]}")
}
