# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs tests through `meson test` and adds up their results, for tests/run, which sets $source, $build, $logs
# and $unit_programs.
# tests/lib/run-one describes the result lines that this file reads.

passed=0 failed=0 skipped=0 flaky=() expected=() rounds=0
guest_jobs=${PATHD_TEST_GUESTS:-$(nproc)}
host_jobs=${PATHD_TEST_JOBS:-$(($(nproc) + 1))} # host scenarios spend most of their time waiting

# meson_test BUILD LOG-NAME JOBS ARGUMENT...
meson_test() {
	meson test -C "$build/$1" --no-rebuild --logbase "$2" --num-processes "$3" "${@:4}" \
		>>"$PATHD_TEST_LOGS/meson-$2.log" 2>&1 </dev/null &
	echo $! >"$logs/$2.pid"
	wait $!
	rm "$logs/$2.pid"
}

# meson stops its running tests when it receives SIGTERM.
interrupt() {
	kill $(jobs -p) $(cat "$logs"/*.pid 2>/dev/null) 2>/dev/null
	exit 130
}
trap interrupt INT TERM

run_queue() { # QUEUE JOBS ROWS
	local names
	# meson starts named tests in the order given, so name the longest first.
	names=$(sort -sk4,4rn <<<"$3" | awk -v queue="$1" 'index($3, queue) == 1 { print $1 }')
	# shellcheck disable=SC2086 # one argument for each name
	[ -z "$names" ] || meson_test release "$1" "$2" --timeout-multiplier $((${PATHD_TEST_SECONDS:-60} / 60)) $names
}

run_queues() { # WITH-UNIT-TESTS ROWS
	local selection=(--suite unit)
	[ "$1" != quick ] || selection+=(--no-suite model)
	[ "$1" != named ] || selection=("${unit_programs[@]}")
	run_queue guest "$guest_jobs" "$2" &
	run_queue host "$host_jobs" "$2" &
	# One queue alone leaves the CPUs partly idle, so the unit tests replace the queue that finishes first.
	wait -n
	if [ "$1" != no ]; then
		meson_test dev unit "$(nproc)" "${selection[@]}" --timeout-multiplier 5 --wrapper "'$source/tests/lib/run-one' --unit"
	fi
	wait
}

unit_test_names() { # WITH-UNIT-TESTS
	if [ "$1" = named ]; then
		printf 'unit/%s\n' "${unit_programs[@]}"
		return
	fi
	meson introspect "$build/dev" --tests | jq -r --arg which "$1" '.[] | select(any(.suite[]; endswith(":unit"))) |
		select($which != "quick" or all(.suite[]; endswith(":model") | not)) | "unit/" + (.cmd[0] | sub(".*/"; ""))'
}

# Prints a line for each result until process PID has exited: show_progress PID TOTAL
show_progress() {
	local name result ok not_ok skip seconds cpu finished=0
	tail -n +1 -s 0.2 -f --pid="$1" "$PATHD_TEST_LOGS/results" | while read -r name result ok not_ok skip seconds cpu; do
		printf '[%*d/%d] %-7s %-44s %4d checks %4d s %6s s CPU\n' ${#2} $((++finished)) "$2" "$result" "$name" \
			$((ok + not_ok + skip)) "$seconds" "$cpu"
	done
}

show_failure() { # NAME
	grep -aE '^(not ok|skip|fatal:) ' "$PATHD_TEST_LOGS/$1/checks" | sed "s|^|$1: |"
	grep -av '^ok ' "$PATHD_TEST_LOGS/$1/log" | tail -n 30 | sed 's/^/    /'
	echo "    logs in $PATHD_TEST_LOGS/$1"
}

# Sets $result and $counts to the last result of a test. A test without a result has failed.
read_result() { # NAME
	local line
	read -ra line < <(awk -v name="$1" '$1 == name { line = $0 } END { print line }' "$PATHD_TEST_LOGS/results")
	result=${line[1]:-missing} counts=("${line[2]:-0}" "${line[3]:-1}" "${line[4]:-0}")
}

# Runs a failed script once more, alone, and keeps the logs of both attempts.
retry() { # NAME
	echo "$1: retrying with no other test running"
	mv "$PATHD_TEST_LOGS/$1" "$PATHD_TEST_LOGS/$1.first"
	meson_test release retry 1 --timeout-multiplier $((${PATHD_TEST_SECONDS:-60} / 60)) "$1"
	read_result "$1"
	if [ "$result" = ok ]; then
		flaky+=("$1")
	else
		show_failure "$1"
	fi
}

# Runs the tests once, retries what may be retried, and adds to the totals: run_round WITH-UNIT-TESTS ROWS
run_round() {
	local names name result counts
	rounds=$((rounds + 1))
	export PATHD_TEST_LOGS=$logs
	[ $rounds = 1 ] || PATHD_TEST_LOGS=$logs/round-$rounds
	mkdir -p "$PATHD_TEST_LOGS"
	: >"$PATHD_TEST_LOGS/results"
	names=$([ "$1" = no ] || unit_test_names "$1" || echo unit; cut -d' ' -f1 <<<"$2")

	run_queues "$@" &
	show_progress $! "$(wc -w <<<"$names")"
	wait

	for name in $names; do
		read_result "$name"
		case $result in
		ok) ;;
		missing) echo "$name: not ok no result was recorded; see $PATHD_TEST_LOGS/meson-*.log" ;;
		failed) show_failure "$name"; retry "$name" ;;
		*) show_failure "$name" ;;
		esac
		[ "$result" = missing ] ||
			mapfile -t -O ${#expected[@]} expected < <(sed -n "s|^xfail |$name: |p" "$PATHD_TEST_LOGS/$name/checks")
		passed=$((passed + counts[0])) failed=$((failed + counts[1])) skipped=$((skipped + counts[2]))
	done
}

# Prints the totals. Fails if a check failed, if none passed, or in CI if one was skipped.
summarize() {
	local status=0
	[ $failed = 0 ] && [ $passed -gt 0 ] || status=1
	if [ -s "$logs/results" ]; then
		echo "most CPU time: $(sort -k7,7rn "$logs/results" | awk 'NR <= 5 { printf "%s%s %d s", sep, $1, $7; sep = ", " }')"
	fi
	[ ${#flaky[@]} = 0 ] || echo "flaky (failed, then passed alone; fix these next): ${flaky[*]}"
	if [ $skipped -gt 0 ] && [ -n "${CI:-}" ]; then
		echo "a skipped test is a failure in CI"
		status=1
	fi
	echo "took $SECONDS s; logs in $logs"
	[ ${#expected[@]} = 0 ] || printf 'expected failure: %s\n' "${expected[@]}" | sort -u
	echo "$passed passed, $failed failed, $skipped skipped"
	return $status
}
