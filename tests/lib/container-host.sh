# SPDX-License-Identifier: LGPL-2.1-or-later
# A container host: callers attach, verify and detach ever new volumes (container-callers.py), while two lasting
# volumes are under verified I/O. The script of a data plane sets $plane, $volumes and $fault_volumes, and
# sources this file. It then starts two null targets with $single_options and $shared_options, and provides:
#   $single_portals, $shared_portals   two portals of each
#   $array_pids                        the processes of the targets
#   path_fault black|refuse on|off K   K is 1 or 2
#   forbid_threads on|off
#   count_devices                      prints the number of block devices or NBD sockets
# If it exports IMAGE_ISCSIADM, the command that runs the original iscsiadm, some callers use that.

# shellcheck source=tests/lib/endurance.sh
. "$(dirname "${BASH_SOURCE[0]}")/endurance.sh"

faults=(portal-refuses portal-silent outage crash restart full-disk no-threads no-descriptors)
shared=iqn.2026-01.org.example:shared state=${pathd_state:-$work/state} next_volume=0
single_options=(--name iqn.2026-01.org.example:single --serial single --memory --size 1M --distinct
	--targets $((volumes + fault_volumes + 8)))
shared_options=(--name "$shared" --serial shared --memory --size 1M --luns $(((volumes + fault_volumes) / 4 + 8)))
export PATH=$scenario_build/tools:$PATH PATHD_SOCKET=${pathd_run:-$work/run}/pathd.sock
mkdir -p "$state" && mount -t tmpfs -o size=64M,mode=700 state "$state" || exit 1

callers() { # COUNT strict|retry
	python3 -BS "$endurance_lib/container-callers.py" "$plane" "$next_volume" "$@" "${single_portals[@]}"
}
is_at_rest() {
	json_matches 0 '.state == "ok" and .problems == [] and
		(.counts | [.sessions, .sessions_up, .maps, .paths, .paths_usable] == [2, 2, 2, 4, 4])' ctl status &&
		[ "$(count_devices)" = "$lasting_devices" ] && return
	nap 2
	return 1
}
give_up() {
	{ ctl status; ctl session list; ctl map show; count_devices; } >&2
	exit 1
}
# The outages of successive faults add up to a report of flapping, which lasts for two minutes.
is_not_flapping() {
	json_matches 0 'all(.problems[]; .cause | IN("connection-flapping", "closed-by-target") | not)' ctl status && return
	nap 2
	return 1
}
is_at_rest_after_flapping() { wait_until 15 is_not_flapping && is_at_rest; }
check_host() { # PREFIX
	check "$1: only the lasting volumes remain, and the status is ok" wait_until 10 is_at_rest_after_flapping || give_up
	check "$1: their I/O continues without an error" volume_io_continues || give_up
}

# ---- without faults ----

run_until() { # VOLUME
	[ "$1" -gt $next_volume ] || return 0
	check "no call fails for the volumes $((next_volume + 1)) to $1" callers $(($1 - next_volume)) strict || give_up
	next_volume=$1
}
start_cpu_window() { window=("$next_volume" "$(cpu_us "$pathd_pid")" "$(cpu_us "${array_pids[@]}")"); }
# Sets $cpu_cost. It is relative to the targets, whose work for a volume is constant, because the speed of a
# shared machine varies by more than the limit.
end_cpu_window() {
	local used_us=$(($(cpu_us "$pathd_pid") - window[1]))
	cpu_cost=$((1000 * used_us / ($(cpu_us "${array_pids[@]}") - window[2])))
	echo "# volumes ${window[0]} to $next_volume: $((used_us / (next_volume - window[0]))) us of CPU time each, relative cost $cpu_cost"
}
measure_sizes() {
	nap 3 # an idle daemon trims its heap
	sizes=("$(memory_kib)" "$(database_pages)" "$(descriptors)")
	echo "# volume $next_volume: ${sizes[0]} KiB of memory, ${sizes[1]} database pages, ${sizes[2]} descriptors"
}
run_with_growth_check() {
	local before
	run_until 1000
	start_cpu_window
	run_until 2000
	measure_sizes
	run_until 3000
	end_cpu_window
	before=("${sizes[@]}" "$cpu_cost")
	run_until $((volumes - 2000))
	start_cpu_window
	run_until "$volumes"
	measure_sizes
	end_cpu_window
	at_most "memory grows by at most 10 % after volume 2000" "${sizes[0]}" $((before[0] * 11 / 10))
	at_most "the database grows by at most 10 %" "${sizes[1]}" $((before[1] * 11 / 10))
	at_most "the number of descriptors grows by at most 10 %" "${sizes[2]}" $((before[2] * 11 / 10))
	at_most "the CPU time for a volume grows by at most 10 %" "$cpu_cost" $((before[3] * 11 / 10))
}

# ---- with faults ----

outage() { path_fault refuse "$1" 1 && path_fault refuse "$1" 2; } # on|off
restart_after() { # end_pathd|kill_pathd
	: >"$work/io.restart"
	$1
	start_pathd
}
fill_disk() { # on|off
	if [ "$1" = on ]; then
		mount -o "remount,size=$(($(df --output=used "$state" | tail -1) + 4096))k" "$state" &&
			! cat /dev/zero >"$state/filler" 2>/dev/null
	else
		rm "$state/filler" && mount -o remount,size=64M "$state"
	fi
}
set_limit() { "${pathd_wrapper[@]}" prlimit --pid "$pathd_pid" "--$1=$2:"; } # RESOURCE SOFT-LIMIT
forbid_descriptors() { # on|off: the limit leaves a few, so that calls fail at different points
	if [ "$1" = on ]; then set_limit nofile $((idle_descriptors + RANDOM % 16)); else set_limit nofile "$(ulimit -Hn)"; fi
}
pause() { nap "$1" || :; } # SECONDS
# The outage makes the lasting volumes need the resource too.
shortage() { $1 on && pause 2 && outage on && pause 2 && outage off && pause 6 && $1 off; } # FUNCTION
apply_fault() { # FAULT
	local k=$((1 + RANDOM % 2))
	case $1 in
	portal-refuses) path_fault refuse on $k && pause 5 && path_fault refuse off $k ;;
	portal-silent) path_fault black on $k && pause 20 && path_fault black off $k ;;
	outage) outage on && pause 3 && outage off ;;
	crash) restart_after kill_pathd ;;
	restart) restart_after end_pathd ;;
	full-disk) shortage fill_disk ;;
	no-threads) shortage forbid_threads ;;
	no-descriptors) shortage forbid_descriptors ;;
	*) false ;;
	esac
}
callers_succeed() { wait "$1" || { grep -v ^retry: "$2"; return 1; }; } # PID LOG
run_with_fault() { # FAULT COUNT
	local log=$work/callers-$next_volume-$1.log pid
	# SQLite needs no new space while it reuses a long write-ahead log. A restart deletes the log.
	[ "$1" != full-disk ] || restart_after end_pathd
	idle_descriptors=$(descriptors)
	callers "$2" retry >"$work/ready" 2>"$log" &
	pid=$!
	read -r _ <"$work/ready"
	apply_fault "$1" || not_ok "$1: the fault is injected" "exit status $?"
	check "$1: the callers complete $2 volumes" callers_succeed $pid "$log" || give_up
	next_volume=$((next_volume + $2))
	check_host "$1"
	echo "# $1: $(grep -c ^retry: "$log") steps were repeated; $SECONDS s since the start"
	rm -f "$work/io.restart"
}

run_container_host() { # [FAULT…]
	local fault
	[ $# -gt 0 ] || set -- "${faults[@]}"
	RANDOM=${PATHD_TEST_SEED:-1}
	start_pathd
	check "the login for the lasting volumes succeeds" ctl login "$shared" --no-discovery --persistent --scan manual \
		"${shared_portals[@]/#/--portal=}" || exit
	start_volume_io 0.2 "$(ctl lun attach "$shared" 0)" "$(ctl lun attach "$shared" 1)"
	lasting_devices=$(count_devices)
	if [ "$volumes" -ge 5000 ]; then run_with_growth_check; else run_until "$volumes"; fi
	check_host "without faults"
	check_json "without faults: there is no incident" 0 '.incidents == []' ctl history
	echo "# $SECONDS s since the start"
	mkfifo "$work/ready"
	for fault; do
		[ "$fault_volumes" -lt $# ] || run_with_fault "$fault" $((fault_volumes / $#))
	done
	kill "$io_pid"
}
