#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests a node whose sessions iscsid reconnects without pathd. On tgt, a new login has no key, so the path must wait
# for its registration, and a fenced node must not get one. A write in flight must neither fail nor overwrite
# a newer one. The argument "writes" adds early logins, reconnects of both sessions and restarts of both daemons.
# "timeouts" adds maps that do not queue, and sessions whose timeout does not suit a pause of iscsid.
# "load" adds a session that fails during a table load or a scan.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
needs tgtd iscsid mkfs.ext4 python3
reservation=yes

nexus_of() { ctl session list --json | jq ".sessions[] | select(.portal == \"10.0.$1.2:3260\") | .nexus"; } # K
cluster_disk() { disks_of "$1" | cut -d" " -f1; } # K: LUN 1
is_logged_in() { [ "$(session_states)" = "LOGGED_IN LOGGED_IN" ]; }
has_new_nexus() { is_logged_in && [ "$(nexus_of "$1")" != "$2" ]; } # K NEXUS
disconnect() { # K: the command meets the reset
	fault refuse on "$1"
	sg_turs "/dev/$(cluster_disk "$1")" >/dev/null 2>&1 &
	wait_until 10 eval '! is_logged_in'
}
reconnect() { # K: returns when pathd has seen the new login
	local before
	before=$(nexus_of "$1")
	disconnect "$1" && fault refuse off "$1" && wait_until 10 has_new_nexus "$1" "$before"
}
reconnect_both() {
	local k
	for k in 1 2; do
		fault refuse on $k
		sg_turs "/dev/$(cluster_disk $k)" >/dev/null 2>&1 &
	done
	wait_until 10 eval '[[ $(session_states) != *LOGGED_IN* ]]' || return
	for k in 1 2; do fault refuse off $k; done
	wait_until 10 is_logged_in
}
# iscsid counts whole seconds. If a connection fails just before the end of one, and other work wakes iscsid, its
# wait of 2 s ends after little more than 1 s.
reconnect_early() { # K
	python3 -S - "$iscsid_pid" "10.0.$1.2" <<'PYTHON'
import ctypes, os, signal, socket, sys, time
SYS_PIDFD_GETFD = 438
pid, portal = int(sys.argv[1]), sys.argv[2]

def find_connection():
    for fd in os.listdir(f"/proc/{pid}/fd"):
        if os.readlink(f"/proc/{pid}/fd/{fd}").startswith("socket:"):
            copy = socket.socket(fileno=ctypes.CDLL(None).syscall(SYS_PIDFD_GETFD, os.pidfd_open(pid), int(fd), 0))
            if copy.family == socket.AF_INET and copy.getpeername()[0] == portal:
                return copy

connection = find_connection()
time.sleep((0.98 - time.monotonic()) % 1)
connection.shutdown(socket.SHUT_WR)
for _ in range(300):
    time.sleep(0.005)
    os.kill(pid, signal.SIGALRM)
PYTHON
}
# A probe can detect the failure before the write is sent, so this takes several attempts.
write_during_reconnects() {
	local writer k
	for _ in {1..8}; do
		wait_until 10 is_recovered
		for k in 1 2; do fault refuse on $k; done
		write &
		writer=$!
		wait_until 10 eval '! is_logged_in'
		for k in 1 2; do fault refuse off $k; done
		wait "$writer" || return
	done
}
is_recovered() { is_logged_in && has_registered 2 && has_active "$map" 2; }
conflicts() { dmesg | grep -c 'critical nexus error\|reservation conflict error'; }
timeouts_are() { [ "$(sort -u /sys/class/iscsi_session/*/recovery_tmo)" = "$1" ]; } # SECONDS
write_block() { # TEXT: block 300
	printf %s "$1" | timeout 30 dd "of=/dev/mapper/$map" bs=4k seek=300 oflag=direct conv=sync,notrunc,nocreat status=none
}
has_write() { awk '{ exit $2 == 0 }' "/sys/block/$1/inflight"; } # DISK
busy_path() { for k in 1 2; do has_write "$(cluster_disk $k)" && echo $k; done | grep .; }
# The target delays only the first attempt of the slow write, and a newer write follows as soon as that returns.
# Sets $k to the path that has the slow write.
begin_slow_write() { # TEXT
	write_block "slow 3000; $1" && write_block new &
	writer=$!
	wait_until 10 busy_path && k=$(busy_path)
}
is_in_block() { dd if=/tmp/one.img bs=4k skip=300 count=1 status=none | grep -aq "$1"; } # TEXT
check_slow_write() { # EVENT COMMAND…
	wait_until 30 is_recovered
	check "the target runs a slow write" begin_slow_write "old $SECONDS"
	check "$@"
	check "$1: the write and a newer one to its block succeed" wait "$writer"
	sleep 2 # without the delay of the resend, the first attempt would arrive only now
	check "$1: the block has the newer data" is_in_block new
}
kill_iscsid() {
	kill -KILL "$iscsid_pid"
	wait "$iscsid_pid" 2>/dev/null || :
}
restart_iscsid() { # start_iscsid would delete the records
	kill_iscsid
	spawn iscsid.log setsid iscsid -f
	iscsid_pid=$spawned
}
# The second socket with this name is a connection that iscsid has accepted.
is_iscsid_paused() { [ "$(grep -c @ISCSIADM_ABSTRACT_NAMESPACE /proc/net/unix)" = 2 ]; }
mount_plain_disks() {
	local disk
	load_modules ext4
	mkfs.ext4 -qF /tmp/two.img 16M && tgt_lun 1 2 /tmp/two.img 222 &&
		tgt --op update --mode logicalunit --tid 1 --lun 2 --params product_id=PLAIN &&
		iscsiadm -m session --rescan && settle || return
	for disk in /sys/class/scsi_disk/*:2/device/block/*; do
		mount --mkdir -o ro "/dev/${disk##*/}" "$work/plain-${disk##*/}" || return
	done
}
plain_disks() { ls /sys/class/scsi_disk/*:2/device/block | grep ^sd; }
cluster_disks() { ls /sys/class/scsi_disk | grep -c ':1$'; }
has_cluster_disks() { [ "$(cluster_disks)" = "$1" ]; } # COUNT
cache_mode() { cat "/sys/block/$(cluster_disk "$1")/queue/write_cache"; } # K
queues() { dmsetup table "$1" | grep -q queue_if_no_path; } # MAP
has_failed() { # MAP: since pathd has started
	tac "$work/pathd.log" | sed '/ is ready in /q' >"$work/recent.log"
	grep -q "map $1: .* -> failing" "$work/recent.log"
}
read_block() { timeout 60 dd "if=$1" of=/dev/null bs=4k count=1 iflag=direct status=none; } # DEVICE
# COMMAND… starts while both connections are refused, and must succeed.
survives_brief_outage() {
	local k reader
	wait_until 30 is_recovered
	for k in 1 2; do fault refuse on $k; done
	"$@" &
	reader=$!
	reconnect_both && wait "$reader"
}
# iscsid has one alarm for all sessions. So the second failure delays both logins, as it does without pathd.
survives_failures_in_turn() {
	local k reader
	wait_until 30 is_recovered
	sleep "$(awk '{ print 1.05 - $1 % 1 }' /proc/uptime)" # both failures are in the same second
	fault refuse on 1
	read_block "/dev/$(disks_of 1 | cut -d" " -f2)" &
	reader=$!
	sleep 0.4
	fault refuse on 2
	read_block "/dev/$(disks_of 2 | cut -d" " -f2)" &
	sleep 2.6
	for k in 1 2; do fault refuse off $k; done
	wait "$reader"
}
restart_a() { end_pathd && start_a "$@" && wait_until 30 is_recovered; } # CONFIGURATION…
set_own_timeouts() { for file in /sys/class/iscsi_session/*/recovery_tmo; do echo "$1" >"$file"; done; } # SECONDS

is_shown_queueing() { [ "$(ctl map list --json | jq -r '.maps[0].state')" = queueing ]; }
restart_during_hold() { # [CONFIGURATION…]
	disconnect "$k" && wait_until 10 has_cluster_disks 1 && wait_until 2 is_shown_queueing && end_pathd &&
		start_a "$@" "[claim]" "exclude = */PLAIN" && fault refuse off "$k"
}

# The table load waits for the slow write.
during_table_load() { # COMMAND…
	ctl policy set "$map" least-queue-depth >/dev/null &
	sleep 0.5 # the kernel does not show a load that waits
	"$@"
}

# pathd restores the size of the map, and that table load waits for the slow write.
begin_slow_write_and_resize() {
	kill -STOP "$pathd_pid"
	dmsetup table "$map" | awk '{ $2 /= 2; print }' | dmsetup load "$map" && dmsetup resume "$map" &&
		begin_slow_write "old $SECONDS"
	local result=$?
	kill -CONT "$pathd_pid"
	sleep 0.5
	return $result
}

# The INQUIRY of the scan meets the reset, and the kernel deletes no device of that host until the scan is complete.
reconnect_during_scan() {
	local scan=("/sys/block/$(cluster_disk "$k")"/device/../../../scsi_host/host*/scan)
	fault refuse on "$k"
	echo "0 0 9" >"${scan[0]}" &
	wait_until 10 eval '! is_logged_in' && fault refuse off "$k"
}

pauses() { grep -c "pausing iscsid" "$work/pathd.log"; }
failed_pauses() { grep -c "cannot delay the reconnect" "$work/pathd.log"; }
check_left_disk() {
	local before
	wait_until 30 is_recovered
	before=$(pauses)
	check "the node leaves" ctl pr leave "$map"
	check "iscsid reconnects a session without a key" reconnect 1
	equals "pathd does not pause iscsid for that" "$(pauses)" "$before"
	wait_until 10 eval '[ "$(sessions_up)" = 2 ]'
	check "the node joins again" ctl pr join "$map"
}
# A busy host can delete the disk too late, and then needs the pause. So this takes several attempts.
reconnects_without_pause() {
	local before
	for _ in 1 2 3; do
		wait_until 30 is_recovered
		before=$(pauses)
		reconnect 1 || return
		[ "$(pauses)" != "$before" ] || return 0
	done
	return 1
}
check_long_timeout() {
	local plain
	check "both sessions get a plain disk in use" mount_plain_disks
	check "the sessions keep their own timeout" wait_until 30 timeouts_are 120
	check_slow_write "iscsid reconnects a session with a plain disk" eval 'reconnect "$k"'
	check_slow_write "iscsid reconnects both sessions with plain disks" reconnect_both
	wait_until 30 is_recovered
	equals "the restored disks get flushes" "$(cache_mode 1), $(cache_mode 2)" "write back, write back"
	plain=$(plain_disks | head -1)
	check "a read of a plain disk survives the pause" survives_brief_outage read_block "/dev/$plain"

	wait_until 30 is_recovered
	check "a session with a plain disk fails for long" disconnect 1
	check "pathd deletes its cluster disk" wait_until 30 has_cluster_disks 1
	check "the other path takes writes" write 20
	end_pathd
	fault refuse off 1
	check "iscsid logs in while pathd is stopped" wait_until 30 is_logged_in
	start_a "[claim]" "exclude = */PLAIN"
	check "the next pathd restores the path" wait_until 30 is_recovered

	set_own_timeouts 5
	check_slow_write "iscsid reconnects a plain disk that waits only 5 s" eval 'reconnect "$k"'
	check_slow_write "pathd restarts while it holds the map" restart_during_hold
	restart_a "[map]" "no-path = fail" "[claim]" "exclude = */PLAIN"
	check_slow_write "pathd restarts while it holds a map that does not queue" restart_during_hold "[map]" "no-path = fail"
	restart_a "[claim]" "exclude = */PLAIN"
	check "a read of that disk survives" survives_brief_outage read_block "/dev/$plain"
	check "pathd does not shift iscsid's attempts for that disk" reconnects_without_pause
	check_slow_write "iscsid is ready to log in early for that disk" eval 'reconnect_early "$k"'
	check_slow_write "both sessions fail during a table load" during_table_load reconnect_both
	ctl policy set "$map" round-robin >/dev/null
	expected_failure "iscsid's second attempt comes after the timeout of 5 s" \
		check "a plain disk survives an outage of 3 s" survives_failures_in_turn
	wait_until 30 is_recovered
	set_own_timeouts 120
	umount "$work"/plain-*
	check "the sessions get the short timeout without a user" wait_until 30 timeouts_are 5
	check "a reader that pathd does not know survives a reset" survives_brief_outage read_block "/dev/$plain"
}
check_failure_during_load_or_scan() {
	restart_a "[claim]" "exclude = */PLAIN"
	check "both sessions get a plain disk in use" mount_plain_disks
	check "the sessions keep their own timeout" wait_until 30 timeouts_are 120
	set_own_timeouts 5
	check_slow_write "one session fails during a table load" eval 'during_table_load reconnect "$k"'
	check "the interrupted load is repeated" wait_until 10 eval 'dmsetup table "$map" | grep -q queue-length'
	equals "pathd has logged no error for it" "$(grep -c 'cannot delay\|cannot activate\|interrupted' "$work/pathd.log")" 0

	wait_until 30 is_recovered
	check "a resize of the map waits for a slow write" begin_slow_write_and_resize
	check "its session fails meanwhile" reconnect "$k"
	expected_failure "pathd cannot hold a map during a resize, and the plain disk cannot wait" \
		check "the write succeeds" wait "$writer"
	equals "pathd warns about that" "$(failed_pauses)" 1

	wait_until 30 is_recovered
	check "the target runs a slow write" begin_slow_write "old $SECONDS"
	check "its session fails during a scan" reconnect_during_scan
	wait "$writer" # after the login, the resend races with the deletion, so either result is possible
	expected_failure "the scan blocks the deletion of the disk" \
		equals "the write is back in its map before the login" "$(failed_pauses)" 1
	umount "$work"/plain-*
}
check_maps_that_do_not_queue() {
	local ordinary
	restart_a "[map]" "no-path = fail" '[device "*/PLAIN"]' "reservation = no"
	check "the unmounted LUN gets an ordinary map" wait_until 30 eval '[ "$(ctl map list --json | jq ".maps | length")" = 2 ]'
	ordinary=$(ctl map list --json | jq -r ".maps[].name | select(. != \"$map\")")
	check "the sessions get the short timeout again" wait_until 30 timeouts_are 5
	check_slow_write "iscsid reconnects both sessions of maps that do not queue" reconnect_both
	check "a read of the ordinary map survives" survives_brief_outage read_block "/dev/mapper/$ordinary"
	check "a read of the cluster disk survives" survives_brief_outage read_block "/dev/mapper/$map"
	check "both maps stop queueing afterwards" wait_until 20 eval '! queues "$map" && ! queues "$ordinary"'
	check "the status has not claimed that their I/O fails" eval '! has_failed "$map" && ! has_failed "$ordinary"'
	for k in 1 2; do fault refuse on $k; done
	exits "a read fails in a long outage" 1 read_block "/dev/mapper/$ordinary"
	check "the status reports that failure" wait_until 5 has_failed "$ordinary"
	for k in 1 2; do fault refuse off $k; done
	check "the paths return" wait_until 30 is_recovered
}
# The cluster disk is the only disk of its sessions, so the kernel removes their SCSI targets with it.
check_long_fast_io_fail() {
	restart_a "[map]" "fast-io-fail-tmo = 18"
	check "the sessions get a timeout that is too long for a pause" wait_until 10 timeouts_are 18
	check_slow_write "iscsid reconnects a session with that timeout" eval 'reconnect "$k"'
	wait_until 30 is_recovered
	check "an idle session fails" disconnect 1
	check "pathd deletes its only disk" wait_until 10 has_cluster_disks 1
	end_pathd
	start_a "[claim]" "exclude = */PLAIN"
	fault refuse off 1
	check "the next pathd restores that disk after the login" wait_until 30 is_recovered
}

network 3
start_udev
truncate -s 16M /tmp/one.img
LD_PRELOAD=$scenario_build/tests/targets/slow-disk.so start_tgtd &&
	tgt_target 1 "$iqn" && tgt_lun 1 1 /tmp/one.img one && tgt_open 1 || exit
start_iscsid
start_a
for k in 1 2; do
	iscsiadm -m node -T "$iqn" -p "10.0.$k.2" -o new >/dev/null
done
check "iscsid logs in" iscsiadm -m node -L all
check "the cluster disk has a map" wait_map 2 20 || exit
check "both paths are registered" wait_until 10 has_registered 2
refused "lun attach refers to iscsiadm" "iscsiadm -m session --rescan" 1 ctl lun attach "$iqn" 2
check "the kernel holds the I/O of a failed session for 5 s" wait_until 10 timeouts_are 5

for k in 1 2; do
	check "iscsid reconnects session $k" reconnect $k
	check "its path returns" wait_until 30 has_active "$map" 2
	check "writes through both paths succeed" write 20
done
equals "no write has got a conflict" "$(conflicts)" 0

check_slow_write "iscsid reconnects its session" eval 'reconnect "$k"'

if [ "${1:-}" = writes ]; then
	for _ in {1..8}; do check_slow_write "iscsid is ready to log in early" eval 'reconnect_early "$k"'; done
	check_slow_write "iscsid restarts" restart_iscsid
	check "writes that are in flight during reconnects of both sessions succeed" write_during_reconnects
	equals "no write has got a conflict" "$(conflicts)" 0

	wait_until 30 is_recovered
	check "a session fails" disconnect 1
	check "pathd pauses iscsid" wait_until 10 is_iscsid_paused
	kill -STOP "$pathd_pid" # the pause now has no limit
	fault refuse off 1
	check "the other path takes writes during the pause" eval 'write 20 && is_iscsid_paused'
	kill -KILL "$pathd_pid"
	wait "$pathd_pid" 2>/dev/null
	check "iscsid logs in after a crash of pathd" wait_until 10 is_logged_in
	start_a
elif [ "${1:-}" = timeouts ]; then
	check_left_disk
	check_long_fast_io_fail
	check_long_timeout
	check_maps_that_do_not_queue
	equals "no write has got a conflict" "$(conflicts)" 0
elif [ "${1:-}" = load ]; then
	check_failure_during_load_or_scan
fi
check "both paths have their keys" wait_until 10 is_recovered

wwid=$(ctl map list --json | jq -r '.maps[0].wwid')
start_node b 2 "arbiter = $wwid"
on b ctl login "$iqn" --portal 10.0.3.2 --no-discovery >/dev/null
check "node b joins" wait_until 5 on b pr join "$wwid" || exit
failed_us=${EPOCHREALTIME/./}
check "one session fails" disconnect 1
check "the session list shows the time of that failure" wait_until 10 json_matches 0 \
	"any(.sessions[]; .state == \"reconnecting\" and .since_us >= $failed_us)" ctl session list
exits "node b fences node a meanwhile" 0 on b pr fence 1 "$wwid"
fault refuse off 1
check "node a reports that it is fenced" wait_until 10 eval 'is_logged_in && is_state fenced'
check "iscsid also reconnects the other session" reconnect 2
check "pathd has probed both sessions" wait_until 10 eval '[ "$(sessions_up)" = 2 ]'
fatal_on_success refused "a write fails" "error|denied|not permitted|exchange" 1 write
equals "only node b has a key" "$(sg_persist -n -i -k "/dev/$(cluster_disk 1)" | grep -o '0xaabb.*' | sort -u)" 0xaabbccccbbaa0002
end_node b
kill_iscsid
