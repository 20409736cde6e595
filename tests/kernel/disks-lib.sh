# SPDX-License-Identifier: LGPL-2.1-or-later
# Helpers that control the test program disks-drive. Source this file after lib.sh.

lines=()
start_drive() { # all|iscsi [COMMAND…]: COMMAND is a wrapper for the program
	local which=$1
	shift
	coproc drive { exec "$@" "$scenario_build/tests/kernel/disks-drive" /run/pathd "$which" 2>&1; }
	exec {drive_out}<&"${drive[0]}" {drive_in}>&"${drive[1]}"
	drive_pid=$drive_PID
	hear '^open$' 20 || not_ok "disks_open" "$heard"
}
end_drive() {
	close_drive
	reap_drive
}
close_drive() {
	lines=()
	exec {drive_in}>&- {drive[1]}>&-
	hear '^closed$' 20 || not_ok "disks_close" "$heard"
}
reap_drive() {
	wait "$drive_pid" 2>/dev/null
	exec {drive_out}<&-
}
ask() { # LINE
	lines=()
	echo "$*" >&"$drive_in"
}
# hear PATTERN SECONDS: waits for a matching line since the last ask (or lines=()) and stores it in $heard.
hear() {
	local end=$((${EPOCHREALTIME/[.,]/} + $2 * checks_patience * 1000000)) left
	for heard in "${lines[@]}"; do
		[[ $heard =~ $1 ]] && return 0
	done
	while left=$((end - ${EPOCHREALTIME/[.,]/})) && [ $left -gt 0 ]; do
		read -r -t $((left / 1000000)).$(printf %06d $((left % 1000000))) -u "$drive_out" heard ||
			break
		echo "drive: $heard" >&2
		lines+=("$heard")
		[[ $heard =~ $1 ]] && return 0
	done
	heard=${lines[*]:0:3}
	return 1
}
hears() { # NAME PATTERN SECONDS
	if hear "$2" "$3"; then ok "$1"; else not_ok "$1" "no '$2': $heard"; fi
}
host() { local path=(/sys/bus/pseudo/drivers/scsi_debug/adapter"$1"/host*); echo "${path[0]##*host}"; } # ADAPTER
device() { echo "/sys/class/scsi_device/$1/device"; } # H:C:T:L
inquiry=120000002400 ready=000000000000 vpd83=1201008300ff00
vpd83=12018300ff00 report_luns=a00000000000000000ff0000 read_block=28000000000000000100
write_block=2a000000000000000100
