#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Fails and restores all paths. The map must queue, time out or fail I/O as configured, and I/O must resume
# soon after the first path recovers. Also tests target restarts and portals that change address.
. "$(dirname "$0")/../lib.sh" "$@"

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_pathd - <<CONF
[map]
marginal-failures = 0
CONF
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit
all() { fault "$1" "$2" 1; fault "$1" "$2" 2; } # KIND on|off
read_one() { timeout 30 dd if="/dev/mapper/$map" of=/dev/null bs=4k count=1 iflag=direct 2>&1; }
read_fails() { read_one; [ $? = 1 ]; } # a read that hangs ends with 124

# ---- preconditions for surviving an outage ----

# Recovery must work on a busy host, and when the daemon's own files are on the unavailable disk.
count_real_time_threads() { cut -d' ' -f41 "/proc/$pathd_pid/task"/*/stat | grep -cx 2; } # policy 2 is SCHED_RR
# Checks that all code is resident and locked, except for unused libraries and those that NSS loads for a
# name lookup.
code_is_resident() {
	awk '/^[0-9a-f]+-/ { name = $6; code = $2 ~ /x/ && name ~ "^/" && \
			name !~ "/lib(gcrypt|gpg-error|lz4|lzma|m|nss_[a-z]*|pcre2-8|zstd)[.-]" }
		code && $1 == "Size:" { size = $2 }
		code && $1 == "Rss:" { rss = $2 }
		code && $1 == "VmFlags:" { files++ }
		code && $1 == "VmFlags:" && (rss != size || !/ lo /) { print name, rss, "of", size; not_resident = 1 }
		END { exit !files || not_resident }' "/proc/$pathd_pid/smaps"
}
equals "only the message thread and the no-path timer use SCHED_RR" "$(count_real_time_threads)" 2
equals "the main loop has the highest normal priority" "$(cut -d' ' -f19 "/proc/$pathd_pid/stat")" -20
check "the daemon's code is locked in memory" code_is_resident

# ---- queue ----

check "no-path is set to queue" ctl map set "$map" --no-path queue
check "background I/O starts" start_traffic 600
outage() { # NAME COMMAND…: runs "COMMAND on", waits until no path is left, runs "COMMAND off"
	local name=$1
	shift
	"$@" on
	check "$name: no path is left" wait_until 5 has_active "$map" 0
	"$@" off
	check "$name: both paths recover" wait_until 20 has_active "$map" 2
	check "$name: queued I/O completes" io_completes
}
refuse_all() { all refuse "$1"; }
black_all() { all black "$1"; }
restart() { # the target loses all state of its initiators
	if [ "$1" = on ]; then
		lio_end
	else
		lio_disk one 64
		lio_target "$iqn" 2 one
	fi
}
outage "all portals refuse connections" refuse_all
outage "all portals unresponsive" black_all
outage "target restarted" restart
stop_traffic "queue: no I/O error during any outage"
for state in $(session_states); do
	equals "the session is logged in after the outages" "$state" LOGGED_IN
done

# ---- fail ----

check "no-path is set to fail" ctl map set "$map" --no-path fail
all refuse on
check "fail: no path is left" wait_until 5 has_active "$map" 0
check "fail: I/O fails" read_fails
all refuse off
check "fail: both paths recover" wait_until 20 has_active "$map" 2
check "fail: I/O succeeds after recovery" read_one

# ---- timeout ----

check "no-path is set to 2 s" ctl map set "$map" --no-path 2s
before=$(epoch_ms)
all refuse on
check "timeout: I/O fails" read_fails
at_least "timeout: I/O does not fail early (ms)" $(($(epoch_ms) - before)) 1990 # test-dm.c checks the exact time
check "timeout: later I/O also fails" read_fails
equals "timeout: queue_if_no_path is cleared" "$(dmsetup table "$map" | grep -c queue_if_no_path)" 0
all refuse off
check "timeout: both paths recover" wait_until 20 has_active "$map" 2
check "timeout: I/O succeeds after recovery" read_one
equals "timeout: queue_if_no_path is set again" "$(dmsetup table "$map" | grep -c queue_if_no_path)" 1
all refuse on
nap 1
all refuse off
check "timeout: a shorter outage causes no I/O error" read_one
check "timeout: both paths recover from the short outage" wait_until 20 has_active "$map" 2

# ---- the daemon is killed during the no-path timeout: the next daemon stops the queueing ----

check "no-path is set to 3 s" ctl map set "$map" --no-path 3s
kill_pathd
all refuse on
read_one >"$work/orphan" &
reader=$!
nap 1
start_pathd
check "a restarted daemon fails queued I/O at the no-path timeout" wait_until 20 \
	grep -q "Input/output error" "$work/orphan"
all refuse off
wait $reader
check "both paths recover after the restart" wait_until 20 has_active "$map" 2

# ---- a portal changes its address ----

check "no-path is set to queue again" ctl map set "$map" --no-path queue
check "background I/O starts for the portal address change" start_traffic 600
lio_portal 2 10.0.2.3
in_target ip addr add 10.0.2.3/24 dev t2
lio_no_portal 2 10.0.2.2
fault refuse on 2 # a reset ends with the next connection, which may be a discovery's
check "the path to the old address fails" wait_until 10 has_active "$map" 1
fault refuse off 2
check "portal refresh succeeds" ctl portal refresh 10.0.1.2:3260
ctl login "$iqn" >"$work/moved.out" 2>&1 || : # its old portal cannot be reached
check "the map has two active paths after the address change" wait_until 20 has_active "$map" 2
check "a session uses the new address" grep -qx 10.0.2.3 /sys/class/iscsi_connection/connection*/persistent_address
stop_traffic "portal address change: no I/O error"
