# SPDX-License-Identifier: LGPL-2.1-or-later
# Functions that print result lines: "ok NAME", "not ok NAME: reason", "skip NAME: missing requirement".
# Needs the directory $work. Sets $scenario_failed after a "not ok".

ok() { echo "ok $*"; }
not_ok() { # NAME WHY
	echo "not ok $1: $2"
	scenario_failed=yes
}
# shellcheck source=tests/lib/fatal.sh
. "$(dirname "${BASH_SOURCE[0]}")/fatal.sh"
# intact CHECK...: runs a check such as "equals ..." whose failure means wrong data
intact() {
	local earlier=${scenario_failed:-}
	scenario_failed=''
	"$@"
	[ -n "$scenario_failed" ] || { scenario_failed=$earlier; return 0; }
	fatal "wrong data: $2"
	return 1
}
# fatal_on_success CHECK...: runs a check such as "refused ..." of a write or flush that must fail.
# Only exit status 0, which the check stores in $checked_status, is fatal; a timeout is not.
fatal_on_success() {
	local checked_status=''
	"$@"
	[ "$checked_status" != 0 ] || fatal "I/O that must fail was acknowledged: $2"
}
# expected_failure FAULT PATTERN CHECK...: runs one check such as "equals ..." that fails because of the open
# fault which FAULT describes, and prints "xfail NAME: reason (FAULT)". The reason must match PATTERN, which
# is the symptom of that fault. A check that passes, or fails for another reason, is a failure.
expected_failure() {
	local earlier=${scenario_failed:-} name=$4 failure
	"${@:3}" >"$work/expected.out"
	scenario_failed=$earlier
	if ! failure=$(grep -am1 '^not ok ' "$work/expected.out"); then
		not_ok "$1" "the check did not fail; remove expected_failure if the fault is fixed"
		fatal "unexpected pass: $1"
	elif grep -aqE -- "$2" <<<"${failure#"not ok $name: "}"; then
		echo "xfail ${failure#not ok } ($1)"
	else
		not_ok "${failure#not ok }" "the expected failure has the reason '$2'"
	fi
}
# check NAME COMMAND…: COMMAND must succeed. If it fails, its output is reported as the reason.
check() {
	local name=$1
	shift
	if "$@" >"$work/check.out" 2>&1; then
		ok "$name"
	else
		not_ok "$name" "$(tr '\n' ' ' <"$work/check.out" | sed -E 's/^(.{200}).+(.{400})$/\1 ... \2/')"
		report_wrong_data "$work/check.out"
		return 1
	fi
}
# refused NAME PATTERN STATUS COMMAND…: COMMAND must exit with STATUS, and its output must match PATTERN.
refused() {
	local name=$1 pattern=$2 wanted=$3 output status
	shift 3
	output=$("$@" 2>&1)
	status=$?
	checked_status=$status
	if [ $status -ne "$wanted" ]; then
		not_ok "$name" "exit status $status instead of $wanted: $(echo "$output" | head -2 | tr '\n' ' ')"
	elif ! echo "$output" | grep -qE -- "$pattern"; then
		not_ok "$name" "no '$pattern' in: $(echo "$output" | head -2 | tr '\n' ' ')"
	else
		ok "$name"
	fi
}
# equals NAME ACTUAL EXPECTED
equals() {
	if [ "$2" = "$3" ]; then
		ok "$1"
	else
		not_ok "$1" "found '$2', expected '$3'"
	fi
}
# Functions that wait for a state multiply their timeout by this factor. Such a timeout only guards
# against a hang. To show that a timer is not awaited, set that timer to longer than the guard.
checks_timeout_factor=10
# at_most NAME FOUND LIMIT (integers)
at_most() {
	if [ -n "$2" ] && [ "$2" -le "$3" ]; then
		ok "$1"
	else
		not_ok "$1" "found '$2', expected at most $3"
	fi
}
# at_least NAME FOUND LIMIT (integers)
at_least() {
	if [ -n "$2" ] && [ "$2" -ge "$3" ]; then
		ok "$1"
	else
		not_ok "$1" "found '$2', expected at least $3"
	fi
}
needs() { # PROGRAM…: skip the scenario if a program is missing
	local program
	for program in "$@"; do
		command -v "$program" >/dev/null && continue
		echo "skip $(basename "$0" .sh): the program $program"
		exit 77
	done
}
