# SPDX-License-Identifier: LGPL-2.1-or-later
# What scenarios in the test kernel share. Usage of a scenario, which boots the guest by itself:
#   . "$(dirname "$0")/../lib.sh" "$@"
# In the guest: root, nothing mounted or loaded but what is asked for here.
#   network N          paths 10.0.K.1 (ours) to 10.0.K.2 (the target's, in a network of its own)
#   start_udev         systemd-udevd with Debian's rules and those of the initiator under test
#   …                  targets.sh: LIO, tgtd, scsi_debug, faults; initiators.sh: pathd and its peers
# Protocol lines go to standard output, everything else to standard error, which is the log.

kernel_lib=$(dirname "$(readlink -e "${BASH_SOURCE[0]}")")
if [ "${PATHD_GUEST:-}" != yes ]; then
	exec "$kernel_lib/boot" ${kernel_memory:+--mem "$kernel_memory"} "$0" "$@"
fi
set -u
work=$PATHD_GUEST_WORK
scenario_build=$PATHD_TEST_BUILD/release
# shellcheck source=tests/lib/checks.sh
. "$PATHD_SOURCE/tests/lib/checks.sh"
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

# A process costs tens of milliseconds here, so nothing that is done often makes one.
mkfifo "$work/nap"
exec {nap_fd}<>"$work/nap"
nap() { read -r -t "$1" -u "$nap_fd" _; } # SECONDS
uptime_ms() {
	local seconds rest
	read -r seconds rest </proc/uptime
	echo $((10#${seconds/./} * 10))
}
wait_until() { # SECONDS COMMAND…: true when the command succeeded within that time
	local end=$((${EPOCHREALTIME/[.,]/} + $1 * checks_patience * 1000000))
	shift
	until "$@" >/dev/null 2>&1; do
		[ "${EPOCHREALTIME/[.,]/}" -lt $end ] || { echo "waited in vain for: $*" >&2; return 1; }
		nap 0.1 # looking costs the guest's only processor time, too
	done
	return 0 # not the nap's
}
spawn() { # LOG COMMAND…: in the background; its pid in $spawned
	local log=$work/$1
	shift
	"$@" >>"$log" 2>&1 </dev/null &
	spawned=$!
}

# Path daemons run before everybody else, and this kernel never lets one go on that it has throttled.
echo -1 >/proc/sys/kernel/sched_rt_runtime_us

# modprobe would run one for each that comes in parts.
load_modules() { modprobe -a "$@" || not_ok "modules" "cannot load all of $*"; }

start_udev() {
	local package rule
	mkdir -p /etc/udev/rules.d /run/udev
	# Only the initiator under test has rules.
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

# ---- what the kernel says ----

# Of each path of a map in the order of its table: A or F (active, failed); how often it failed.
path_states() { path_words "$1" 1; echo "${path_words[*]}"; } # MAP: "A A F A"
path_failures() { path_words "$1" 2; echo "${path_words[*]}"; } # MAP: "0 0 1 0"; a new table begins at 0
path_words() { # MAP OFFSET: into $path_words
	local words i
	read -ra words <<<"$(dmsetup status "$1" 2>/dev/null)"
	path_words=()
	[ "${words[2]:-}" = multipath ] || return
	for i in "${!words[@]}"; do
		[[ ${words[i]} =~ ^[0-9]+:[0-9]+$ ]] && path_words+=("${words[i + $2]}")
	done
	return 0
}
failures() { # MAP: of all paths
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
# The sessions of the kernel to 10.0.K.2, as "3 5", and their disks, "sdb sdc".
kernel_sessions() { # [K]
	local folder address found=()
	for folder in /sys/class/iscsi_connection/connection*; do
		[ -e "$folder/persistent_address" ] || continue
		read -r address <"$folder/persistent_address"
		[[ $address == 10.0.${1:-*}.* ]] || continue
		folder=${folder##*/connection}
		found+=("${folder%:*}")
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
session_states() { # as "LOGGED_IN FAILED"
	local state found=()
	for state in /sys/class/iscsi_session/session*/state; do
		[ ! -r "$state" ] || read -r state <"$state"
		found+=("$state")
	done
	echo "${found[*]}"
}

# ---- traffic ----

# Verified and mixed traffic on the map's device in the background: start_traffic SECONDS
# [FIO-OPTION…]; end_traffic waits. Each job has one I/O outstanding: fio with more waits for all of
# them before it looks at its rate again, so that one stuck I/O would hide all others. They do
# $traffic_iops each, by default 40: that takes most of a guest on a busy machine, and all else waits.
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
	$(printf '%s\n' "$@")
	[verified]
	rw=randwrite
	numjobs=4
	size=4M
	offset_increment=4M
	verify=crc32c
	verify_backlog=64
	verify_fatal=1
	rate_iops=${traffic_iops:-40}
	write_lat_log=$work/verified
	[mixed]
	rw=randrw
	numjobs=4
	offset=32M
	size=16M
	rate_iops=$((${traffic_iops:-40} / 2)),$((${traffic_iops:-40} / 2))
	write_lat_log=$work/mixed
	JOBS
	rm -f "$work"/*_[cs]lat*.log "$work"/*_lat*.log "$work/fio.json"
	(cd "$work" && exec fio --output-format=json --output=fio.json traffic.conf) >"$work/fio.log" 2>&1 &
	fio_pid=$!
	traffic_from=$(epoch_ms)
	mark_traffic
	wait_until 60 traffic_runs || { cat "$work/fio.log"; return 1; }
}
# Reads, sectors read, writes and sectors written of a block device; default: the map's.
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
map_is_idle() {
	local node reads writes
	node=$(readlink -e "${device:-/dev/mapper/$map}")
	read -r reads writes <"/sys/class/block/${node##*/}/inflight" && [ $((reads + writes)) = 0 ]
}
