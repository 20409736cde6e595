# SPDX-License-Identifier: LGPL-2.1-or-later
# Functions shared by the scenarios, which run pathd against real targets and query it. A scenario starts with:
#   . "$(dirname "$0")/../scenarios/lib.sh" "$1"     # BUILD
# It prints "ok NAME", "not ok NAME: reason" or "skip NAME: missing requirement" for each check.
scenario_build=$(realpath "${1:?"usage: SCENARIO BUILD"}") || exit
# shellcheck source=tests/targets/targets.sh
. "$(dirname "${BASH_SOURCE[0]}")/../targets/targets.sh" "$scenario_build"
# shellcheck source=tests/lib/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib/checks.sh"
# shellcheck source=tests/lib/pathctl.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib/pathctl.sh"
# shellcheck source=tests/lib/daemon.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib/daemon.sh"
nap() { sleep "$1"; }
pathd_options=()
paced_fio=(env "LD_PRELOAD=$targets_bin/no-spin.so" fio) # for jobs with a limited rate
targets_begin
trap scenario_end EXIT
iqn=iqn.2026-01.org.example:test

scenario_end() {
	local status=$?
	if [ -n "${pathd_pid:-}" ]; then
		end_pathd
	fi
	if [ -n "${scenario_failed:-}" ]; then
		report_wrong_data
		tail -n 40 "$work/pathd.log" >&2
	fi
	targets_end
	exit $status
}

# ---- pathd ----

uri() { echo "nbd+unix:///?socket=$work/run/nbd/$1.sock"; }       # MAP

# attach PORT… [LOGIN-OPTION…]: discover, log in, and set $map to the first map. Discovery runs on every
# portal, because tgt reports only the portal that receives the request.
attach() {
	while [[ ${1:-} =~ ^[0-9]+$ ]]; do
		if ! ctl portal add "127.0.0.1:$1" >"$work/add.out" 2>&1; then
			cat "$work/add.out"
			return 1
		fi
		shift
	done
	if ! ctl login "${attach_target:-$iqn}" "$@" >"$work/login.out" 2>&1; then
		cat "$work/login.out"
		return 1
	fi
	map=$(maps | head -1)
	[ -n "$map" ] || { echo "no map: $(ctl status 2>&1)"; return 1; }
}

# ---- traffic ----

# start_traffic SECONDS [FIO-OPTION…]: start verified I/O in the background. end_traffic waits for it to
# finish; stop_traffic stops it. Each of the two jobs issues $traffic_iops requests per second.
start_traffic() {
	local seconds=$1 iops=${traffic_iops:-200}
	shift
	cat >"$work/traffic.fio" <<-JOBS
	[global]
	ioengine=nbd
	uri=$(uri "$map")
	bs=4k
	time_based=1
	runtime=$seconds
	log_unix_epoch=1
	clocksource=clock_gettime
	$(printf '%s\n' "$@")
	[verified]
	rw=randwrite
	iodepth=16
	size=32M
	verify=crc32c
	verify_backlog=256
	verify_fatal=1
	rate_iops=$iops
	write_lat_log=$work/verified
	[mixed]
	rw=randrw
	iodepth=32
	offset=64M
	size=32M
	rate_iops=$((iops / 2)),$((iops / 2))
	write_lat_log=$work/mixed
	JOBS
	run_traffic
}
run_traffic() { # run the jobs in traffic.fio
	mark_traffic
	rm -f "$work"/*_clat*.log "$work/fio.json"
	(cd "$work" && exec "${paced_fio[@]}" --output-format=json --output=fio.json traffic.fio) >"$work/fio.log" 2>&1 &
	fio_pid=$!
	targets_pids+=("$fio_pid")
	wait_until 5 traffic_runs || { cat "$work/fio.log"; return 1; }
}
mark_traffic() { ios_before=$(map_field "$map" stats.ios); }
map_is_idle() { [ "$(map_field "$map" 'stats | .inflight + .queued')" = 0 ]; }
wait_for_outstanding_io() { wait_until 10 map_is_idle; }
traffic_runs() { [ "$(map_field "$map" stats.ios)" -gt $((ios_before + 100)) ]; }
