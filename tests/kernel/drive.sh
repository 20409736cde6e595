# SPDX-License-Identifier: LGPL-2.1-or-later
# Helpers that control the test program sessions-drive. Source this file after lib.sh.
. "$kernel_lib/coprocess.sh"

start_drive() { # [COMMAND…]: a wrapper for the program
	coproc drive { exec "$@" "$scenario_build/tests/kernel/sessions-drive" "$iqn" 2>&1; }
	drive_rest='' drive_out=${drive[0]} drive_in=${drive[1]} drive_pid=$drive_PID
	await_line ' ready$' 20 || not_ok "the test program starts" "$last_line"
}
quiet() { # NAME SECONDS: checks that the program prints nothing
	if checks_timeout_factor=1 await_line . "$2"; then not_ok "$1" "$last_line"; else ok "$1"; fi
}
within() { # NAME MS LIMIT_MS
	if [ "$2" -le "$3" ] 2>/dev/null; then ok "$1 ($2 ms)"; else not_ok "$1" "took $2 ms, at most $3 expected"; fi
}
mark() { # stores the current time in $began, without forking
	local seconds
	read -r seconds _ </proc/uptime
	began=$((10#${seconds/./} * 10))
}
since() { # prints the ms from $began to the line in $last_line
	local at=${last_line%% *}
	[[ $at =~ ^[0-9]+$ ]] && echo $((at - began)) || echo "$last_line"
}
scan() { # K: scans session K and sets $disk
	local host
	host=$(readlink "/sys/class/iscsi_session/session$(kernel_sessions "$1")")
	host=${host#*/host}
	echo "0 0 0" >"/sys/class/scsi_host/host${host%%/*}/scan"
	disk=''
	wait_until 5 eval "disk=\$(disks_of $1); [ -n \"\$disk\" ] && [ -b /dev/\$disk ]"
}
reads() { dd "if=/dev/$1" of=/dev/null bs=4k count="${2:-64}" iflag=direct 2>/dev/null; } # DISK [COUNT]
writes() { dd if=/dev/zero "of=/dev/$1" bs=4k count="${2:-64}" oflag=direct 2>/dev/null; }
start_reader() { # four continuous readers, rate-limited to leave CPU time
	local before now
	read -r before _ <"/sys/block/$disk/stat"
	"${paced_fio[@]}" --name=reader --filename="/dev/$disk" --rw=randread --bs=4k --direct=1 --ioengine=psync \
		--numjobs=4 --thread --rate_iops=100 --time_based --runtime=600 --ignore_error=EIO \
		>"$work/reader.log" 2>&1 &
	reader=$!
	check "the background reader is running" wait_until 20 eval \
		'read -r now _ <"/sys/block/$disk/stat"; [ $((now - before)) -gt 50 ]'
}
end_reader() {
	kill "$reader"
	wait "$reader"
}
# Drops all packets of path K during I/O and checks that a timeout is reported at the right time. An early
# report is retried: if the host stalls, the target stops responding before the fault begins. A late report
# is also retried; it must come within 700 ms, which distinguishes a timeout of 250 ms from the default.
# test-netlink-watch.c checks the exact time.
# No socket may be left that could still send data. SYN_SENT (02) belongs to the next login, and TIME_WAIT
# (06) has nothing left to send.
black() { # NAME K PATH_TIMEOUT
	local try earliest at limit=$(($3 + 700))
	for try in 1 2 3 4 5; do
		nap 0.3
		mark
		earliest=$began
		switch to on "$2" # packets are dropped from here on; the host may stall before the next line
		mark
		switch from on "$2"
		await_line " down $2 nexus [0-9]+ timeout" 8
		sockets_left=$(grep -c " 020${2}000A:0CBC 0[^26]" /proc/net/tcp)
		fault black off "$2"
		at=${last_line%% *}
		[[ $at =~ ^[0-9]+$ && ($((at - earliest)) -lt $(($3 - 30)) || $((at - began)) -gt $limit) ]] || break
		await_line " attached $2" 10
	done
	equals "$1: no socket is left that could send data" "$sockets_left" 0
	[[ $last_line == *timeout* ]] && ok "$1: a timeout is reported" || not_ok "$1: a timeout is reported" "$last_line"
	within "$1: the timeout is not late" "$(since)" $limit
	began=$earliest
	at_least "$1: the timeout is not early" "$(since)" $(($3 - 30))
}
