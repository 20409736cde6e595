# SPDX-License-Identifier: LGPL-2.1-or-later
# Helpers that control the test program disks-drive. Source this file after lib.sh.

lines=()
start_drive() { # all|iscsi [COMMAND…]: COMMAND is a wrapper for the program
	local which=$1
	shift
	coproc drive { exec "$@" "$scenario_build/tests/kernel/disks-drive" /run/pathd "$which" 2>&1; }
	exec {drive_out}<&"${drive[0]}" {drive_in}>&"${drive[1]}"
	drive_pid=$drive_PID
	await_line '^open$' 20 || not_ok "the test program starts" "$last_line"
}
end_drive() {
	close_drive
	reap_drive
}
close_drive() {
	lines=()
	# shellcheck disable=SC1083,SC2093 # closes a descriptor that is in an array
	exec {drive_in}>&- {drive[1]}>&-
	await_line '^closed$' 20 || not_ok "the test program shuts down" "$last_line"
}
reap_drive() {
	wait "$drive_pid" 2>/dev/null
	exec {drive_out}<&-
}
send_line() { # LINE
	lines=()
	echo "$*" >&"$drive_in"
}
# await_line PATTERN SECONDS: waits for a matching line since the last send_line (or lines=()) and stores it
# in $last_line.
await_line() {
	local end=$((${EPOCHREALTIME/[.,]/} + $2 * checks_timeout_factor * 1000000)) left
	for last_line in "${lines[@]}"; do
		[[ $last_line =~ $1 ]] && return 0
	done
	while left=$((end - ${EPOCHREALTIME/[.,]/})) && [ $left -gt 0 ]; do
		read -r -t $((left / 1000000)).$(printf %06d $((left % 1000000))) -u "$drive_out" last_line ||
			break
		echo "drive: $last_line" >&2
		lines+=("$last_line")
		[[ $last_line =~ $1 ]] && return 0
	done
	last_line=${lines[*]:0:3}
	return 1
}
expect_line() { # NAME PATTERN SECONDS
	if await_line "$2" "$3"; then ok "$1"; else not_ok "$1" "no line matches '$2': $last_line"; fi
}
host() { local path=(/sys/bus/pseudo/drivers/scsi_debug/adapter"$1"/host*); echo "${path[0]##*host}"; } # ADAPTER
device() { echo "/sys/class/scsi_device/$1/device"; } # H:C:T:L
inquiry=120000002400 ready=000000000000 vpd83=1201008300ff00
vpd83=12018300ff00 report_luns=a00000000000000000ff0000 read_block=28000000000000000100
write_block=2a000000000000000100
