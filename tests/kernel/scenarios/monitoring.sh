#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the monitoring of healthy paths, with default settings.
#   monitoring.sh idle       its cost if each path is a session
#   monitoring.sh overload   slow workers and a lack of descriptors delay the checks, and fail no path
kernel_virtual_time=yes kernel_memory=1024
. "$(dirname "$0")/../lib.sh" "$@"
needs strace

has_paths() {
	local found=(/sys/block/dm-*/slaves/sd*)
	[ ${#found[@]} = "$paths" ]
}
build_host() { # TARGETS LUNS-ON-EACH PORTALS: sets $paths
	local target disk disks
	paths=$(($1 * $2 * $3))
	network "$3"
	load_modules sd_mod
	for ((target = 0; target < $1; target++)); do
		mapfile -t disks < <(seq -f "d$target%03g" "$2")
		for disk in "${disks[@]}"; do
			lio_disk "$disk" 1
		done
		lio_target "$iqn$target" "$3" "${disks[@]}"
	done
	LD_PRELOAD=${preload:-} start_pathd
	ctl portal add 10.0.1.2 >&2
	for ((target = 0; target < $1; target++)); do
		ctl login "$iqn$target" >&2
	done
	check "all maps have their paths" wait_until 10 has_paths || exit
	nap 10
}
count_commands() {
	local file value sum=0
	for file in /sys/class/scsi_device/*/device/iorequest_cnt; do
		read -r value <"$file"
		sum=$((sum + value))
	done
	echo $sum
}
calls_per_path() { awk -v paths="$paths" "/$1/"' { sum += $2 } END { print int(sum / paths) }' "$work/calls.log"; } # PATTERN

idle() {
	local commands
	build_host 8 1 4
	spawn strace.log chrt --rr 3 strace -f -c -U name,calls -e 'trace=!clock_gettime,gettimeofday' -o "$work/calls.log" \
		-p "$pathd_pid"
	check "strace attaches" wait_until 10 grep -q attached "$work/strace.log"
	commands=$(count_commands)
	nap 60
	commands=$((($(count_commands) - commands) / paths))
	kill -INT "$spawned"
	wait "$spawned"
	cat "$work/calls.log" >&2
	at_least "samples of each socket in a minute" "$(calls_per_path getsockopt)" 75
	at_most "system calls for each path and minute" "$(calls_per_path total)" 250
	at_most "loop iterations for each path and minute" "$(calls_per_path 'epoll_p?wait')" 25
	at_least "an idle path is checked (SCSI commands in a minute)" $commands 4
	at_most "SCSI commands for each path and minute" $commands 12
}

# A session with 24 LUNs needs longer than command-timeout for one round of checks.
overload() {
	local preload=$scenario_build/tests/kernel/slow-send.so commands began longest=0
	build_host 1 24 2
	map=$(map_field "$(lio_wwid d0024)" name)
	commands=$(count_commands)
	touch /run/slow
	for _ in 1 2 3 4 5; do
		nap 30
		began=$SECONDS
		check "READ KEYS succeeds" ctl scsi "$map" cdb 5e000000000000001000
		longest=$((SECONDS - began > longest ? SECONDS - began : longest))
	done
	rm /run/slow
	at_least "the checks continue (SCSI commands)" $(($(count_commands) - commands)) 200
	at_least "the workers are slow (s)" $longest 1
	at_most "READ KEYS does not wait behind the checks (s)" $longest 4
	nap 20
	prlimit --pid "$pathd_pid" --nofile=3: # below the descriptors that pathd keeps in reserve
	commands=$(count_commands)
	nap 70
	equals "no check is sent without a free descriptor" "$(count_commands)" "$commands"
	prlimit --pid "$pathd_pid" --nofile=4096:
	nap 5
	at_least "the checks resume after the shortage (SCSI commands)" $(($(count_commands) - commands)) "$paths"
	equals "no path has failed" "$(dmesg | grep -c 'Failing path')" 0
	equals "no connection was dropped" "$(ctl session list --json | jq '[.sessions[].drops] | add')" 0
}
"$1"
