#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests kernel sessions: descriptors that survive the daemon, I/O that the kernel holds during recovery, and
# messages that the target initiates.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/drive.sh"

load_modules sd_mod scsi_mod sch_netem
network 3
lio_disk one 64
lio_target "$iqn" 2 one

# ---- descriptors kept by a service manager ----

stored() { grep "^$1 " "$work/stored" 2>/dev/null; } # NAME
start_drive "$kernel_lib/fd-store.py" "$work/stored"
check "the event socket is in the descriptor store" wait_until 5 stored iscsi-events
send_line "attach 1 1"
expect_line "a session is handed over to the kernel" ' attached 1 nexus 1' 5
sid=$(kernel_sessions 1)
check "the connection's descriptor is stored under the kernel session ID" wait_until 5 stored "iscsi-$sid"
first=$(stored "iscsi-$sid")
scan 1
start_reader
fault reset on 1
expect_line "the connection failure is reported" ' down 1' 5
check "the failed connection's descriptor is removed from the store" wait_until 5 eval '! stored "iscsi-$sid"'
send_line "login 1 1"
expect_line "the session logs in again" ' attached 1' 5
check "the new connection's descriptor is stored" wait_until 5 stored "iscsi-$sid"
check "the store contains only the new descriptor for the session" eval '[ "$(stored "iscsi-$sid" | wc -l)" = 1 ] && [ "$(stored "iscsi-$sid")" != "$first" ]'
pkill -KILL -x -P "$drive_pid" sessions-drive
expect_line "the test program is restarted after SIGKILL" ' ready$' 20
send_line "found"
expect_line "the new process finds the session" " found $sid owned running" 5
send_line "adopt 1 $sid"
expect_line "the new process adopts the session" ' attached 1' 5
send_line "stats 1"
expect_line "the adopted session has its stored descriptor" ' stats 1 nexus 1 inflight [0-9]+ in [1-9]' 5
black "black hole on the adopted session" 1 1000
send_line "login 1 1"
expect_line "the session logs in again" ' attached 1' 10
end_reader

# ---- I/O that the kernel holds ----

send_line "hold 1 600"
nap 0.2
equals "a hold sets recovery_tmo to 600 s" "$(cat /sys/class/iscsi_session/session"$sid"/recovery_tmo)" 600
fault refuse on 1
(reads "$disk" 1) &
reader=$!
expect_line "the connection failure is reported" ' down 1' 5
nap 1
check "a read waits during the hold" kill -0 $reader
check "the loopback interface is set down" ip link set lo down
send_line "hold 1 0"
check "the read returns when the hold is cancelled" wait_until 4 test ! -d "/proc/$reader"
ip link set lo up
fault refuse off 1
send_line "login 1 1"
expect_line "the session logs in again" ' attached 1' 30
check "the disk is readable after the new login" reads "$disk"
send_line "logout 1 500 end"
expect_line "the session is removed after the logout" ' gone 1' 10
check "logout removes the descriptor from the store" wait_until 5 eval '! stored "iscsi-$sid"'
end_drive

# ---- messages from the target ----

spawn scripted.log nsenter --net=/run/netns/tgt "$PATHD_SOURCE/tests/targets/scripted/scripted-target" \
	--control "$work/scripted" --port 10.0.3.2:3260 --name "$iqn" --lun 0=one,16777216
scripted_pid=$spawned
scripted() { "$PATHD_SOURCE/tests/targets/scripted/scripted-target" --send "$work/scripted" "$@" >&2; }
check "the scripted target starts" wait_until 20 test -S "$work/scripted"
start_drive
send_line "timers 1000 5000"
send_line "attach 3 3"
expect_line "a session to the scripted target is created" ' attached 3' 10
scan 3
check "the scripted target's disk is readable" reads "$disk" 8
scripted async 1 0 0 3
expect_line "an asynchronous logout request is reported" ' async 3 event 1' 5
send_line "logout 3 500 keep"
expect_line "the requested logout completes" ' down 3 nexus [0-9]+ logout' 5
send_line "login 3 3"
expect_line "the session logs in after the requested logout" ' attached 3' 5
check "the disk is readable after the new login" reads "$disk" 8
scripted async 2 0 1 0
expect_line "an asynchronous connection drop message is reported" ' async 3 event 2' 5
expect_line "the announced drop fails the connection" ' down 3 nexus [0-9]+ target: the target announced' 5
send_line "login 3 3"
expect_line "the session logs in again" ' attached 3' 5
scripted close
expect_line "a connection closed by the target is reported" ' down 3 nexus [0-9]+ reset' 5
send_line "login 3 3"
expect_line "the session logs in again" ' attached 3' 5
scripted set login stall
send_line "drop 3"
await_line ' down 3' 5
send_line "login 3 3"
nap 1
scripted unset login
send_line "destroy 3"
expect_line "a session can be destroyed during a login" ' gone 3' 10
equals "no kernel session is left" "$(kernel_sessions)" ""
end_drive
kill "$scripted_pid"
