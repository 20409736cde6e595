#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the guest environment itself: the features and helpers that the other scenarios rely on.
. "$(dirname "$0")/../lib.sh" "$@"

connects() { timeout "${2:-2}" bash -c "exec 3<>/dev/tcp/10.0.$1.2/3260"; } # K [SECONDS]
portal_state() { # K: "open", "refused", "silent"
	local words
	if words=$(connects "$1" 2>&1); then
		echo open
	elif [[ $words == *refused* ]]; then
		echo refused
	else
		echo silent
	fi
}

# ---- network, LIO, faults ----

network 2
lio_disk one 64
lio_target "$iqn" 2 one
equals "portal 1 accepts connections" "$(portal_state 1)" open
fault refuse on 1
equals "refuse: portal 1 refuses connections" "$(portal_state 1)" refused
equals "refuse: portal 2 is unaffected" "$(portal_state 2)" open
fault refuse off 1
equals "refuse: portal 1 recovers" "$(portal_state 1)" open
exec {connection}<>/dev/tcp/10.0.2.2/3260
fault reset on 2
echo >&$connection
refused "reset: an existing connection is reset" "reset by peer" 1 cat <&$connection
exec {connection}>&-
equals "reset: a new connection succeeds" "$(portal_state 2)" open
for kind in black black-to black-from carrier; do
	fault $kind on 1
	equals "$kind: portal 1 is unreachable" "$(portal_state 1 | sed 's/refused/silent/')" silent
	equals "$kind: portal 2 is unaffected" "$(portal_state 2)" open
	[ $kind != carrier ] || equals "carrier: the initiator's interface loses its carrier" "$(cat /sys/class/net/i1/carrier)" 0
	fault $kind off 1
	check "$kind: portal 1 recovers" wait_until 10 connects 1
done
fault cable on 2
check "cable: portal 2 is unreachable" eval '! connects 2 1'
fault cable off 2
check "cable: portal 2 recovers" wait_until 10 connects 2

# ---- udev, device-mapper ----

start_udev
load_modules dm-multipath dm-round-robin dm-queue-length dm-service-time sg
scsi_debug dev_size_mb=8 add_host=2 vpd_use_hostno=0
check "two scsi_debug disks appear" wait_until 10 eval '[ -b /dev/sda ] && [ -b /dev/sdb ]'
settle
check "udev reports ID_SERIAL for the disk" eval 'udevadm info /dev/sda | grep -q ID_SERIAL='
echo "0 16384 multipath 0 0 1 1 round-robin 0 2 1 8:0 1 8:16 1" >"$work/table"
check "a multipath table is loaded" dmsetup create two "$work/table"
equals "both paths are active" "$(path_states two)" "A A"
check "a fail_path message is accepted" dmsetup message two 0 fail_path 8:0
equals "fail_path fails one path" "$(path_states two)" "F A"
check "udev creates the map's device node" wait_until 5 test -b /dev/mapper/two
settle
check "the map can be removed" dmsetup remove two
check "scsi_debug can be unloaded" modprobe -r scsi_debug

# ---- a complete initiator: iscsid and multipathd ----

PEER=A
start_initiator
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 30
equals "two kernel sessions are logged in" "$(session_states)" "LOGGED_IN LOGGED_IN"
equals "each session has one disk" "$(disks_of | wc -w)" 2
check "background I/O starts" start_traffic 600
local_port() { grep ' 0201000A:0CBC 01 ' /proc/net/tcp | awk '{ print $2 }'; } # of the connection to 10.0.1.2
before=$(local_port)
fault reset on 1
check "reset during I/O: the connection is replaced" wait_until 20 eval '[[ $(local_port) != @(|$before) ]]'
check "reset during I/O: I/O completes" io_completes
stop_traffic "reset during I/O: no I/O error"
check "both paths are active after the reset" wait_until 20 has_active "$map" 2
for kind in disabled offline; do
	fault $kind on 2
	dd if="/dev/mapper/$map" of=/dev/null bs=64k count=64 iflag=direct 2>/dev/null
	check "$kind: the path fails" wait_until 15 has_active "$map" 1
	fault $kind off 2
	check "$kind: the path recovers" wait_until 30 has_active "$map" 2
done
