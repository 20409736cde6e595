# SPDX-License-Identifier: LGPL-2.1-or-later
# Expectations and I/O for all cases. Sourced by host.sh and guest.sh.
# The lines that start with "case:" are read by tests/known-faults/run.

known_faults_lib=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
export PATHD_SOURCE=${known_faults_lib%/tests/known-faults/lib}
PATHD_TEST_BUILD=$(realpath -m "${PATHD_TEST_BUILD:-$PATHD_SOURCE/build-test}")
export PATHD_TEST_BUILD
# Results must reach the runner even from a command whose output is redirected.
exec {results}>&1

# Record the expectations that are not met today, each as NAME or NAME=RESULT.
fails_today() { printf 'case: fails-today %s\n' "$@"; }
fails_sometimes() { printf 'case: fails-sometimes %s\n' "$@"; }
# A crash of pathd must not look like the recorded failure. The fixtures check $pathd_pid on exit;
# pid_NODE are the daemons of tests/lib/nodes.sh.
finish() {
	local pid
	for pid in ${pid_a:-} ${pid_b:-}; do
		! has_exited "$pid" || abort "pathd (PID $pid) has exited"
	done
	echo "case: finished"
	exit 0
}

abort() { echo "not ok set-up: $*" >&"$results"; exit 2; }
setup() { "$@" || abort "$*"; } # COMMAND...
# A renamed program or fixture function must not look like the recorded failure.
command_not_found_handle() { abort "command not found: $1"; }

expect() { # NAME RESULT REGULAR-EXPRESSION
	[ -n "$2" ] && [ "$2" != null ] || abort "no result for $1"
	if [[ $2 =~ ^($3)$ ]]; then echo "case: met $1"; else echo "case: unmet $1=${2// /,}"; fi
}
expect_at_most() { # NAME NUMBER LIMIT
	[[ $2 =~ ^[0-9]+$ ]] || abort "no number for $1"
	if [ "$2" -le "$3" ]; then echo "case: met $1"; else echo "case: unmet $1=$2"; fi
}
expect_success() { # NAME COMMAND...: the result is the exit status
	"${@:2}" >&2
	expect "$1" $? 0
}

now_ms() { echo $((${EPOCHREALTIME/[.,]/} / 1000)); }
# Like wait_until, but the limit is exact, because reaching it is a result of the case.
within() { # SECONDS COMMAND...
	local end=$((${EPOCHREALTIME/[.,]/} + $1 * 1000000))
	until "${@:2}"; do
		[ "${EPOCHREALTIME/[.,]/}" -lt $end ] || return 1
		nap 0.2
	done
	return 0 # in a guest, nap always fails
}
has_exited() { ! kill -0 "$1" 2>/dev/null; } # PID

# Runs qemu-io on $device, by default the NBD export of $map. Sets $result to ok, error, wrong-data
# or timeout. It does not wait after a timeout, because I/O in the kernel cannot be interrupted.
io() { # SECONDS QEMU-IO-COMMAND...
	local arguments=() command pid
	for command in "${@:2}"; do arguments+=(-c "$command"); done
	qemu-io -t none -d unmap -f raw "${arguments[@]}" "${device:-$(uri "$map")}" >"$work/io.out" 2>&1 &
	pid=$!
	if ! within "$1" has_exited $pid; then
		disown $pid
		kill -9 $pid
		result=timeout
	elif wait $pid && ! grep -qi failed "$work/io.out"; then # aio_read does not set the exit status
		result=ok
	elif grep -q 'Pattern verification failed' "$work/io.out"; then
		result=wrong-data
	else
		result=error
	fi
	echo "qemu-io $2: $result $(grep -m1 -E 'failed:|qemu-io:' "$work/io.out")" >&2
}
io_succeeds() { io "$@" && [ "$result" = ok ]; }

daemon_state() { ctl status --json | jq -r .state; }
last_event() { ctl status --json | jq .last_event; }
events_after() { ctl events --past --after "$1" --json; } # SEQUENCE
# Prints yes if the name of an event or the cause of a problem matches, and otherwise no.
reports_condition() { # REGULAR-EXPRESSION
	{ events_after 0 && ctl status --json; } >"$work/conditions.json" || abort "cannot query pathd"
	jq -rs --arg wanted "$1" '[.. | objects | .name, .cause | strings | select(test($wanted))] |
		if length > 0 then "yes" else "no" end' "$work/conditions.json"
}
