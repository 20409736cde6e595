# SPDX-License-Identifier: LGPL-2.1-or-later
# Functions shared by the engine tests. Source this file after targets.sh.

export TSAN_OPTIONS="suppressions=$PWD/tests/engine/tsan.supp ${TSAN_OPTIONS:-}"
# shellcheck source=tests/lib/fatal.sh
. tests/lib/fatal.sh
failures=0
fail() {
	echo "not ok $*"
	failures=$((failures + 1))
	fatal_if_logged "$wrong_data_pattern|$crash_pattern" "$work"/{check,fio,engine}.log
	report_engine_crash
}

report_engine_crash() {
	[ -n "${engine_pid:-}" ] && ! kill -0 "$engine_pid" 2>/dev/null || return 0
	wait "$engine_pid" 2>/dev/null
	! is_crash_status $? || fatal "the engine crashed"
}

ok() {
	echo "ok $*"
}

# check NAME REASON TEST…: print one result line, with REASON if TEST fails.
check() {
	local name=$1 why=$2
	shift 2
	if "$@"; then ok "$name"; else fail "$name: $why"; fi
}

need() { # COMMAND…
	local tool
	for tool in "$@"; do
		command -v "$tool" >/dev/null || { echo "skip all: no $tool"; exit 77; }
	done
}

finish() { # call at the end of a test
	kill -0 "$null_pid" 2>/dev/null || fail "the target detected a protocol violation: $(tail -2 "$work/null.log")"
	[ $failures -eq 0 ]
	exit
}

# Start the engine with a path for each proxy port, or for each null target port if there is no proxy.
start_engine() { # ARGUMENT…
	local portals=() port
	for port in "${engine_ports[@]:-${proxy_ports[@]:-${null_ports[@]}}}"; do
		portals+=(--portal "127.0.0.1:$port")
	done
	mkdir -p "$work/run"
	spawn engine.log ${engine_wrap:-} "$build/tests/engine/engine-serve" \
		--target "${engine_target:-iqn.2026-01.org.example:null}" \
		--run "$work/run" "${portals[@]}" "$@"
	engine_pid=$spawned
	engine_socket=$work/run/nbd/rig.sock
	engine_uri="nbd+unix:///?socket=$engine_socket"
	if ! wait_until ${engine_start_timeout:-5} grep -q ^ready "$work/engine.log"; then
		echo "engine-serve: $(tail -3 "$work/engine.log")" >&2
		fail "the engine starts"
		return 1
	fi
}

# Stop the engine. Its exit status reveals a leak, a data race or a failed assertion.
stop_engine() { # NAME
	if kill -TERM "$engine_pid" 2>/dev/null && wait "$engine_pid"; then
		ok "$1: the engine shuts down cleanly"
	else
		fail "$1: the engine did not shut down cleanly: $(grep -m1 -E 'ERROR|WARNING|assert|runtime' "$work/engine.log")"
		sed 's/^/engine: /' "$work/engine.log" | tail -30 >&2
	fi
	mv "$work/engine.log" "$work/engine-$engine_pid.log"
}

start_fio() { # SECONDS ARGUMENT…
	local seconds=$1
	shift
	spawn fio.log fio --name=job --aux-path="$work" --ioengine=nbd "--uri=$engine_uri" --bs=4k --iodepth=32 \
		--time_based --runtime="$seconds" "$@"
	fio_pid=$spawned
	wait_until 5 grep -q "clients 1" "$work/engine.log"
}

# longest prints the highest I/O latency since the last mark. The engine reports it on SIGUSR1.
mark() { longest >/dev/null; }
longest_since_mark() { longest; }
longest() {
	local before
	before=$(grep -c " longest " "$work/engine.log")
	kill -USR1 "$engine_pid"
	for _ in $(seq 100); do
		[ "$(grep -c " longest " "$work/engine.log")" -gt "$before" ] && break
		sleep 0.02
	done
	grep " longest " "$work/engine.log" | tail -1 | awk '{ print $3 }'
}

end_fio() {
	wait "$fio_pid"
}

# check_program NAME [VARIABLE=VALUE…]: run a test program with the portals of the most recent null target,
# and report its cases as checks of this script.
check_program() {
	local name=$1 status
	shift
	mkdir "$work/run"
	env PATHD_PORTAL_0="127.0.0.1:${null_ports[0]}" PATHD_PORTAL_1="127.0.0.1:${null_ports[1]}" "$@" \
		PATHD_RUN_DIR="$work/run" CMOCKA_MESSAGE_OUTPUT=TAP timeout 120 \
		"$build/tests/engine/$name" >"$work/check.log" 2>&1
	status=$?
	sed -nE 's/^(ok|not ok) [0-9]+ - (.*)/\1 \2/p' "$work/check.log"
	if [ $status -ne 0 ]; then
		fail "exit status $status: $(grep -m1 -E 'ERROR|WARNING|runtime|assert|^#' "$work/check.log")"
		! is_crash_status $status || fatal "$name crashed"
		tail -40 "$work/check.log" >&2
	fi
}
