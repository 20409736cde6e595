# SPDX-License-Identifier: LGPL-2.1-or-later
# Communicates with a test program that runs as a coprocess. start_drive (in drive.sh or maps.sh) sets
# $drive_in, $drive_out and $drive_pid.

end_drive() {
	exec {drive_in}>&-
	wait "$drive_pid" 2>/dev/null
}
kill_drive() {
	kill -KILL "$drive_pid"
	wait "$drive_pid" 2>/dev/null
	exec {drive_in}>&-
}
send_line() { echo "$*" >&"$drive_in"; }
# await_line PATTERN SECONDS: skips to the next matching line and stores it in $last_line. If the host stalled past
# the deadline, lines that are already waiting are still read.
drive_rest='' # the start of a line whose read timed out
await_line() {
	local end=$((${EPOCHREALTIME/[.,]/} + $2 * checks_timeout_factor * 1000000)) left late=0 status part
	while [ $late -le 20 ]; do
		left=$((end - ${EPOCHREALTIME/[.,]/}))
		[ $left -gt 0 ] || late=$((late + 1))
		[ $left -ge 100000 ] || left=100000
		read -r -t $((left / 1000000)).$(printf %06d $((left % 1000000))) -u "$drive_out" part
		status=$?
		last_line=$drive_rest$part drive_rest=''
		if [ $status -ne 0 ]; then
			drive_rest=$last_line last_line="timed out waiting for output"
			[ $status -gt 128 ] || { wait "$drive_pid"; last_line="the test program exited with status $?"; }
			return 1
		fi
		echo "drive: $last_line" >&2
		[[ $last_line =~ $1 ]] && return 0
	done
	last_line="timed out waiting for output"
	return 1
}
expect_line() { # NAME PATTERN SECONDS
	if await_line "$2" "$3"; then ok "$1"; else not_ok "$1" "no line matches '$2': $last_line"; fi
}
