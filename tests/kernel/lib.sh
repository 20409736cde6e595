# SPDX-License-Identifier: LGPL-2.1-or-later
# Helpers for kernel scenarios. Sourcing this file boots a guest and runs the scenario in it:
#   . "$(dirname "$0")/../lib.sh" "$@"
# The scenario runs as root. File systems and modules are mounted and loaded only on request.
#   network N          creates paths from 10.0.K.1 (initiator) to 10.0.K.2 (target, in a separate namespace)
#   start_udev         starts systemd-udevd with Debian's rules and those of the initiator under test
# See also targets.sh (LIO, tgtd, scsi_debug, faults) and initiators.sh (pathd, iscsid, multipathd).
# Test results go to standard output. Everything else goes to standard error, which is the log.

kernel_lib=$(dirname "$(readlink -e "${BASH_SOURCE[0]}")")
if [ "${PATHD_GUEST:-}" != yes ]; then
	exec "$kernel_lib/boot" ${kernel_memory:+--mem "$kernel_memory"} ${kernel_cpus:+--cpus "$kernel_cpus"} \
		${kernel_virtual_time:+--virtual-time} "$0" "$@"
fi
set -u
work=$PATHD_GUEST_WORK
scenario_build=$PATHD_TEST_BUILD/release
# shellcheck source=tests/lib/checks.sh
. "$PATHD_SOURCE/tests/lib/checks.sh"
# shellcheck source=tests/lib/poll.sh
. "$PATHD_SOURCE/tests/lib/poll.sh"
# shellcheck source=tests/lib/pathctl.sh
. "$PATHD_SOURCE/tests/lib/pathctl.sh"
# shellcheck source=tests/lib/daemon.sh
. "$PATHD_SOURCE/tests/lib/daemon.sh"
# shellcheck source=tests/kernel/targets.sh
. "$kernel_lib/targets.sh"
# shellcheck source=tests/kernel/initiators.sh
. "$kernel_lib/initiators.sh"
iqn=iqn.2026-01.org.example:test
trap scenario_end EXIT

scenario_end() {
	local status=$?
	if [ -n "${pathd_pid:-}" ]; then
		[ -z "${scenario_failed:-}" ] || ctl events --past >"$work/events.log"
		end_pathd
	fi
	[ -z "${scenario_failed:-}" ] || report_wrong_data
	exit $status
}

# Starting a process takes tens of milliseconds in the guest, so frequently used helpers do not fork.
mkfifo "$work/nap"
exec {nap_fd}<>"$work/nap"
nap() { read -r -t "$1" -u "$nap_fd" _; } # SECONDS
uptime_ms() {
	local seconds rest
	read -r seconds rest </proc/uptime
	echo $((10#${seconds/./} * 10))
}
wait_until() { # SECONDS COMMAND…: true when the command succeeded within that time
	local end=$((${EPOCHREALTIME/[.,]/} + $1 * checks_timeout_factor * 1000000))
	local poll_began poll_pause
	shift
	until poll_began=$EPOCHREALTIME && "$@" >/dev/null 2>&1; do
		[ "${EPOCHREALTIME/[.,]/}" -lt $end ] || { echo "timed out waiting for: $*" >&2; return 1; }
		choose_poll_pause "$poll_began" 100
		nap "$poll_pause"
	done
	return 0 # not the status of nap
}
spawn() { # LOG COMMAND…: runs COMMAND in the background and sets $spawned to its PID
	local log=$work/$1
	shift
	"$@" >>"$log" 2>&1 </dev/null &
	spawned=$!
}

# Disable real-time throttling. The path daemons have real-time priority, and this kernel never resumes a
# process that it has throttled.
echo -1 >/proc/sys/kernel/sched_rt_runtime_us

# Loads all modules with a single modprobe process.
load_modules() { modprobe -a "$@" || not_ok "kernel modules are loaded" "cannot load one or more of: $*"; }

start_udev() {
	local package rule
	mkdir -p /etc/udev/rules.d /run/udev
	# Enable only the rules of the initiator under test.
	case $PEER in
	pathd)
		for rule in /lib/udev/rules.d/*{multipath,mpath,iscsi}*.rules; do
			ln -sf /dev/null "/etc/udev/rules.d/${rule##*/}"
		done
		for rule in "$PATHD_SOURCE"/packaging/udev/*.rules.in; do
			cp "$rule" "/etc/udev/rules.d/$(basename "$rule" .in)"
		done
		;;
	esac
	spawn udevd.log perl "$kernel_lib/udev-socket.pl" /lib/systemd/systemd-udevd
	wait_until 10 test -S /run/udev/control && udevadm control --ping ||
		not_ok "udevd starts" "$(tail -1 "$work/udevd.log")"
}
settle() { udevadm settle --timeout="${1:-30}"; }

# ---- kernel state ----

# Print the state (A for active, F for failed) or the failure count of each path of a map, in table order.
path_states() { path_words "$1" 1; echo "${path_words[*]}"; } # MAP: "A A F A"
path_failures() { path_words "$1" 2; echo "${path_words[*]}"; } # MAP: "0 0 1 0"; a table load resets the counts
path_words() { # MAP OFFSET: sets $path_words
	local words i
	read -ra words <<<"$(dmsetup status "$1" 2>/dev/null)"
	path_words=()
	[ "${words[2]:-}" = multipath ] || return
	for i in "${!words[@]}"; do
		[[ ${words[i]} =~ ^[0-9]+:[0-9]+$ ]] && path_words+=("${words[i + $2]}")
	done
	return 0
}
failures() { # MAP: the total over all paths
	path_words "$1" 2
	local IFS=+
	echo $((${path_words[*]:-0}))
}
active_paths() { # MAP
	has_active "$1" 0
	echo "$active"
}
has_active() { # MAP N
	local state
	path_words "$1" 1
	active=0
	for state in "${path_words[@]}"; do
		[ "$state" != A ] || active=$((active + 1))
	done
	[ "$active" = "$2" ]
}
# Print the kernel's sessions to 10.0.K.2 ("3 5") and their disks ("sdb sdc").
kernel_sessions() { # [K]
	local directory address found=()
	for directory in /sys/class/iscsi_connection/connection*; do
		[ -e "$directory/persistent_address" ] || continue
		read -r address <"$directory/persistent_address"
		[[ $address == 10.0.${1:-*}.* ]] || continue
		directory=${directory##*/connection}
		found+=("${directory%:*}")
	done
	echo "${found[*]}"
}
disks_of() { # [K]
	local session disk found=()
	for session in $(kernel_sessions "$@"); do
		for disk in /sys/class/iscsi_session/session"$session"/device/target*/*:*/block/sd*; do
			[ ! -e "$disk" ] || found+=("${disk##*/}")
		done
	done
	echo "${found[*]}"
}
session_states() { # prints, for example, "LOGGED_IN FAILED"
	local state found=()
	for state in /sys/class/iscsi_session/session*/state; do
		[ ! -r "$state" ] || read -r state <"$state"
		found+=("$state")
	done
	echo "${found[*]}"
}

# ---- traffic ----

paced_fio=(env "LD_PRELOAD=$scenario_build/tests/targets/no-spin.so" fio) # for jobs with a limited rate

# start_traffic SECONDS [FIO-OPTION…]: starts verified reads and writes on the map in the background;
# end_traffic waits for them. Each job has one outstanding I/O. With more, fio waits for all of them before
# it checks its rate again, so one stuck I/O would hide the others. Each job runs at $traffic_iops. If a
# slow guest cannot reach that rate, fio never pauses, and its eight jobs leave little CPU time for the scenario.
start_traffic() {
	local seconds=$1
	shift
	cat >"$work/traffic.conf" <<-JOBS
	[global]
	filename=${device:-/dev/mapper/$map}
	ioengine=psync
	direct=1
	thread=1
	bs=4k
	time_based=1
	runtime=$seconds
	log_unix_epoch=1
	clocksource=clock_gettime
	$(printf '%s\n' "$@")
	[verified]
	rw=randwrite
	numjobs=4
	size=4M
	offset_increment=4M
	verify=crc32c
	verify_backlog=64
	verify_fatal=1
	rate_iops=${traffic_iops:-20}
	write_lat_log=$work/verified
	[mixed]
	rw=randrw
	numjobs=4
	offset=32M
	size=16M
	rate_iops=$((${traffic_iops:-20} / 2)),$((${traffic_iops:-20} / 2))
	write_lat_log=$work/mixed
	JOBS
	rm -f "$work"/*_[cs]lat*.log "$work"/*_lat*.log "$work/fio.json"
	(cd "$work" && exec "${paced_fio[@]}" --output-format=json --output=fio.json traffic.conf) >"$work/fio.log" 2>&1 &
	fio_pid=$!
	traffic_from=$(epoch_ms)
	mark_traffic
	wait_until 60 traffic_runs || { cat "$work/fio.log"; return 1; }
}
# Prints the reads, the total sectors transferred and the writes of a block device (default: the map).
sectors() {
	local node stat
	node=$(readlink -e "${1:-${device:-/dev/mapper/$map}}")
	read -ra stat <"/sys/class/block/${node##*/}/stat"
	echo "${stat[0]} $((stat[2] + stat[6])) ${stat[4]}"
}
traffic_runs() {
	local now
	read -r _ now _ <<<"$(sectors)"
	[ $((now - traffic_sectors)) -gt 800 ]
}
mark_traffic() { read -r _ traffic_sectors _ <<<"$(sectors)"; }
# A busy guest may never have an idle map, so watch each job of start_traffic instead. A job has one synchronous
# I/O at a time, and the kernel adds it to the thread's byte counters when the system call returns.
wait_for_outstanding_io() {
	local thread job_bytes
	local -A bytes_before=()
	wait_until 10 all_jobs_started || return # udev's reads can make start_traffic return early
	# The eight jobs are fio's newest threads, and /proc lists threads in the order of their creation.
	for thread in $(ls -U "/proc/$fio_pid/task" | tail -n 8); do
		read_job_bytes "$thread" || return
		bytes_before[$thread]=$job_bytes
	done
	wait_until 10 all_jobs_advanced
}
all_jobs_started() { # fio also has a main thread and a helper thread
	local threads=("/proc/$fio_pid/task"/*)
	[ ${#threads[@]} -ge 10 ]
}
read_job_bytes() { # THREAD: sets $job_bytes
	local rchar wchar
	{ read -r _ rchar && read -r _ wchar; } <"/proc/$fio_pid/task/$1/io" && job_bytes=$((rchar + wchar))
}
all_jobs_advanced() {
	local thread
	for thread in "${!bytes_before[@]}"; do
		read_job_bytes "$thread" && [ "$job_bytes" -gt "${bytes_before[$thread]}" ] || return
	done
}
