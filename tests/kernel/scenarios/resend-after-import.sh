#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A migrated host resends an unconfirmed write as late as it did under iscsid and multipathd: on
# adopted and on new sessions, and while pathd is stopped. The first of two gateways holds a write,
# fails, and executes the write shortly before that time. The application then overwrites the block.
# Usage: resend-after-import.sh default|ceph|tuned|off|no-pings
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/services.sh"

nop_interval=5 nop_timeout=5
case $1 in
default) fast_io_fail='' recovery_s=5 ;;
ceph) fast_io_fail=25 recovery_s=25 ;;
tuned) fast_io_fail=2 recovery_s=2 nop_interval=10 nop_timeout=20 ;;
off) fast_io_fail=off recovery_s=120 ;;
no-pings) fast_io_fail='' recovery_s=5 nop_interval=0 nop_timeout=0 silent_s=45 ;; # a command and its abort time out
esac
: "${silent_s:=$((nop_interval + nop_timeout + recovery_s))}"

network 2
start_udev
load_modules loop dm-mod
truncate -s 32M /tmp/volume
volume=$(losetup --find --show /tmp/volume)
for k in 1 2; do
	dmsetup create "gateway$k" --table "0 65536 linear $volume 0"
	lio_block_disk "gateway$k" "/dev/mapper/gateway$k"
	echo serial-a1 >"$lio/core/iblock_0/gateway$k/wwn/vpd_unit_serial"
done
lio_target "$iqn" 2
lio_lun 1 0 gateway1
lio_lun 2 0 gateway2

write() { echo "$1" | dd of="/dev/mapper/$map" bs=4k conv=sync,nocreat oflag=direct status=none; } # TEXT
gateway_has_write() { [ "$(awk '{ print $2 }' "/sys/block/$(disks_of 1)/inflight")" != 0 ]; }
hold_write() { # sets $writer and $began_ms
	local _
	rm -f "$work/held"
	udevadm control --stop-exec-queue # udev would read the suspended gateway
	dmsetup suspend --nolockfs gateway1
	for _ in {1..20}; do
		sg_turs "/dev/$(disks_of 1)" # the last response, from which the timers run
		began_ms=$(uptime_ms)
		{ write old && uptime_ms >"$work/completed" && [ -e "$work/held" ] && write new; } &
		writer=$!
		nap 0.3
		! gateway_has_write || { : >"$work/held"; return; }
		wait $writer
	done
	return 1
}
execute_write() { dmsetup resume --noudevsync gateway1; udevadm control --start-exec-queue; }
finish_write() { # NAME: sets $waited_s
	check "$1: the writes succeed" wait $writer
	waited_s=$((($(<"$work/completed") - began_ms + 500) / 1000))
	echo "$1: the write took $waited_s s" >&2
	nap 1
	intact equals "$1: the volume has the newer data" "$(dd if="$volume" bs=4k count=1 iflag=direct status=none | head -n 1)" new
}
recover() {
	runs iscsid || runs pathd || systemctl start pathd.service
	nap 10
	wait_until 20 has_active "$map" 2
}
kill_daemon() { kill -KILL "$(pgrep -x pathd)"; }
check_wait() { # NAME FAULT SECONDS [COMMAND]: COMMAND runs during the wait
	check "$1: the first gateway holds a write" hold_write || exit
	fault "$2" on 1
	[ $# = 3 ] || { sleep 2.5; $4; } &
	nap $(($3 - 2)).1
	execute_write
	finish_write "$1"
	at_least "$1: the write is not resent early (s)" $waited_s "$3"
	# Kernel timers can be late by an eighth, and pathd waits for 5 s at least.
	local due_s=$3
	runs pathd || runs iscsid || [ "$3" -ge 40 ] || due_s=40 # the pings and the unattended recovery_tmo
	[ $# = 4 ] || at_most "$1: the write is not resent much later (s)" $waited_s $((due_s + due_s / 8 + 6))
	fault "$2" off 1
	check "$1: the path recovers" recover || exit
}
check_reported_wait() { # NAME
	local reported_ms
	reported_ms=$(sed -n 's/.*may not have finished: after \([0-9]*\) ms.*/\1/p' "$work/pathd.log" | tail -n 1)
	at_most "$1: the event reports the real wait (squared difference in s)" $(((reported_ms / 1000 - waited_s) ** 2)) 4
}
kill_and_start_daemon() { kill_daemon; sleep 1; systemctl start pathd.service; }
check_sessions() { # NAME
	check_wait "$1, dropped packets" black $silent_s
	check_reported_wait "$1, dropped packets"
	check_wait "$1, no carrier" carrier $silent_s
	check_reported_wait "$1, no carrier"
	check_wait "$1, refused logins" refuse $((recovery_s > 5 ? recovery_s : 5)) # reinstate-timeout is the minimum

	check "$1, confirmed drain: the first gateway holds a write" hold_write || exit
	fault reset on 1
	execute_write
	finish_write "$1, confirmed drain"
	at_most "$1: a confirmed drain waits for no timer (s)" $waited_s 3
	check "$1, confirmed drain: the path recovers" recover || exit

	check_wait "$1, pathd restarted during the drain" carrier $silent_s kill_and_start_daemon
	nap 10
	systemctl stop pathd.service
	check_wait "$1, pathd stopped" black $silent_s
	check_wait "$1, pathd killed during the drain" carrier $silent_s kill_daemon
}

start_iscsid
sed -i -e "s/\(noop_out_interval\) = .*/\1 = $nop_interval/" -e "s/\(noop_out_timeout\) = .*/\1 = $nop_timeout/" /etc/iscsi/iscsid.conf
start_multipathd - <<TEXT
defaults {
	find_multipaths yes
}
devices {
	device {
		vendor LIO-ORG
		product .*
		path_grouping_policy multibus
		path_selector "round-robin 0"
		path_checker tur
		no_path_retry queue
		${fast_io_fail:+fast_io_fail_tmo $fast_io_fail}
	}
}
TEXT
PEER=debian check "iscsid logs in" log_in 2
check "multipathd creates the map" wait_map 2 20 || exit
settle
check_wait "iscsid and multipathd" black $silent_s

check "the import succeeds" ctl import || exit
nap 10
if [ $nop_interval = 0 ]; then # until its next login, only a command timeout can fail the session
	check_wait "the first fault without pings" black $silent_s true
	at_most "the first fault without pings: the write fails over (s)" $waited_s $((2 * (silent_s + recovery_s)))
fi
check_sessions "adopted sessions"

settle
check "pathd creates new sessions" eval 'ctl logout "$iqn" && ctl login "$iqn" && wait_map 2 20' || exit
nap 10
check_sessions "new sessions"
systemctl stop pathd.service
