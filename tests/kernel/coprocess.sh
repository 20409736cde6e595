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
ask() { echo "$*" >&"$drive_in"; }
# hear PATTERN SECONDS: skips to the next matching line and stores it in $heard. If the host stalled past
# the deadline, lines that are already waiting are still read.
drive_rest='' # the start of a line whose read timed out
hear() {
	local end=$((${EPOCHREALTIME/[.,]/} + $2 * checks_patience * 1000000)) left late=0 status part
	while [ $late -le 20 ]; do
		left=$((end - ${EPOCHREALTIME/[.,]/}))
		[ $left -gt 0 ] || late=$((late + 1))
		[ $left -ge 100000 ] || left=100000
		read -r -t $((left / 1000000)).$(printf %06d $((left % 1000000))) -u "$drive_out" part
		status=$?
		heard=$drive_rest$part drive_rest=''
		if [ $status -ne 0 ]; then
			drive_rest=$heard heard="nothing in time"
			[ $status -gt 128 ] || { wait "$drive_pid"; heard="it ended: $?"; }
			return 1
		fi
		echo "drive: $heard" >&2
		[[ $heard =~ $1 ]] && return 0
	done
	heard="nothing in time"
	return 1
}
hears() { # NAME PATTERN SECONDS
	if hear "$2" "$3"; then ok "$1"; else not_ok "$1" "no '$2': $heard"; fi
}
