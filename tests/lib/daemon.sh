# SPDX-License-Identifier: LGPL-2.1-or-later
# Functions that start and stop the pathd in $scenario_build, and finish fio's I/O on a map ($fio_pid, in $work).
# The caller provides spawn, wait_until and nap. $pathd_run and $pathd_state default to directories in $work,
# $pathd_log is relative to $work, and $pathd_options is an array. The array $pathd_wrapper can hold a
# command that executes the daemon.
#
# start_pathd [-]: start the daemon with $work/pathd.conf. With "-", read that file from standard input first.

start_pathd() {
	local state=${pathd_state:-$work/state}
	if [ "${1:-}" = - ]; then
		cat >"$work/pathd.conf"
	elif [ ! -f "$work/pathd.conf" ]; then
		: >"$work/pathd.conf"
	fi
	mkdir -p "$state"
	spawn "${pathd_log:-pathd.log}" "${pathd_wrapper[@]}" "$scenario_build/pathd/pathd" "${pathd_options[@]}" \
		--config "$work/pathd.conf" --run-dir "${pathd_run:-$work/run}" --state-dir "$state"
	pathd_pid=$spawned
	if ! wait_until 60 ctl status; then
		not_ok "pathd starts" "$(tail -1 "$work/pathd.log")"
		exit 1
	fi
}
# Shut the daemon down cleanly and check its exit status, because leaks and similar errors are detected at exit.
end_pathd() {
	local status
	kill -TERM "$pathd_pid" 2>/dev/null
	for _ in $(seq 600); do
		kill -0 "$pathd_pid" 2>/dev/null || break
		nap 0.05
	done
	kill -9 "$pathd_pid" 2>/dev/null
	wait "$pathd_pid" 2>/dev/null
	status=$?
	[ $status -eq 0 ] || not_ok "pathd shuts down cleanly" "exit status $status: $(tail -1 "$work/pathd.log")"
	report_crash $status
	pathd_pid=''
}
# Call it while no daemon runs. The next one then restores the persistent logins that were logged out.
clear_run_state() { rm -f "${pathd_run:-$work/run}/run-state"; }
kill_pathd() { # -9
	kill -9 "$pathd_pid"
	wait "$pathd_pid" 2>/dev/null
	report_crash $?
	pathd_pid=''
}
report_crash() { # EXIT-STATUS
	is_crash_status "$1" || return 0
	not_ok "pathd does not crash" "SIG$(kill -l "$1"): $(tail -1 "$work/${pathd_log:-pathd.log}")"
	fatal "pathd crashed"
}

# stop_traffic NAME: stop fio now, then check it as end_traffic does.
stop_traffic() {
	kill -TERM "$fio_pid"
	end_traffic "$1" 128
}
# end_traffic NAME [STATUS]: wait for fio and check that it did some I/O and had no errors.
end_traffic() {
	local status errors ios
	wait "$fio_pid"
	status=$?
	[ "$status" != "${2:-0}" ] || status=0
	read -r errors ios <<<"$(sed -n '/^{/,$p' "$work/fio.json" | jq -r '
		[([.jobs[] | (.total_err // 0) + (if .error != 0 then 1 else 0 end)] | add),
		 ([.jobs[] | .read.total_ios + .write.total_ios] | add)] | join(" ")' 2>/dev/null)"
	if [ $status -eq 0 ] && [ "${errors:-1}" = 0 ] && [ "${ios:-0}" -gt 0 ]; then
		ok "$1"
	else
		not_ok "$1" "fio exit status $status, ${errors:-?} errors in ${ios:-?} I/Os: $(grep -hm1 -E 'verify|error|err=' "$work/fio.log" "$work/fio.json")"
		report_wrong_data "$work/fio.log"
		return 1
	fi
}
epoch_ms() { # also sets $epoch_ms, for callers that cannot afford a subshell
	epoch_ms=$((${EPOCHREALTIME/[.,]/} / 1000))
	echo "$epoch_ms"
}
# stall FROM [MS]: print the highest latency (ms) of the I/O that completed after FROM (epoch ms), within MS.
# Prints nothing and fails if fio logged no I/O in that interval.
stall() {
	cat "$work"/*_clat*.log | awk -F', *' -v from="$1" -v span="${2:-1e12}" '
		$1 >= from && $1 <= from + span && $2 > longest { longest = $2 }
		END { if (longest == "") exit 1; printf "%d", longest / 1000000 }'
}
# Succeeds when all I/O that was outstanding has completed, and new I/O has completed after it.
# The library of the data plane provides wait_for_outstanding_io, mark_traffic and traffic_runs.
io_completes() {
	wait_for_outstanding_io && mark_traffic && wait_until 10 traffic_runs
}
