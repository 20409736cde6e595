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
check "the socket for events is stored" wait_until 5 stored iscsi-events
ask "attach 1 1"
hears "a session is handed over" ' attached 1 nexus 1' 5
sid=$(kernel_sessions 1)
check "its descriptor is stored under the kernel's number" wait_until 5 stored "iscsi-$sid"
first=$(stored "iscsi-$sid")
scan 1
start_reader
fault reset on 1
hears "lost" ' down 1' 5
check "the dead one is given up" wait_until 5 eval '! stored "iscsi-$sid"'
ask "login 1 1"
hears "and back" ' attached 1' 5
check "with another" wait_until 5 stored "iscsi-$sid"
check "which is one" eval '[ "$(stored "iscsi-$sid" | wc -l)" = 1 ] && [ "$(stored "iscsi-$sid")" != "$first" ]'
pkill -KILL -x -P "$drive_pid" sessions-drive
hears "killed, and started again" ' ready$' 20
ask "found"
hears "it finds the session" " found $sid ours running" 5
ask "adopt 1 $sid"
hears "and takes it" ' attached 1' 5
ask "stats 1"
hears "with its descriptor" ' stats 1 nexus 1 inflight [0-9]+ in [1-9]' 5
black "so silence is found" 1 1000
ask "login 1 1"
hears "and back" ' attached 1' 10
end_reader

# ---- I/O that the kernel holds ----

ask "hold 1 600"
nap 0.2
equals "the kernel holds I/O for ten minutes" "$(cat /sys/class/iscsi_session/session"$sid"/recovery_tmo)" 600
fault refuse on 1
(reads "$disk" 1) &
reader=$!
hears "lost" ' down 1' 5
nap 1
check "a read waits" kill -0 $reader
check "this machine does not reach itself" ip link set lo down
ask "hold 1 0"
check "the read ends when the hold is cancelled" wait_until 4 test ! -d "/proc/$reader"
ip link set lo up
fault refuse off 1
ask "login 1 1"
hears "and back" ' attached 1' 30
check "disk reads" reads "$disk"
ask "logout 1 500 end"
hears "gone" ' gone 1' 10
check "nothing is kept" wait_until 5 eval '! stored "iscsi-$sid"'
end_drive

# ---- messages from the target ----

spawn scripted.log nsenter --net=/run/netns/tgt "$PATHD_SOURCE/tests/targets/scripted/scripted-target" \
	--control "$work/scripted" --port 10.0.3.2:3260 --name "$iqn" --lun 0=one,16777216
scripted_pid=$spawned
scripted() { "$PATHD_SOURCE/tests/targets/scripted/scripted-target" --send "$work/scripted" "$@" >&2; }
check "a target that speaks" wait_until 20 test -S "$work/scripted"
start_drive
ask "timers 1000 5000"
ask "attach 3 3"
hears "a session to it" ' attached 3' 10
scan 3
check "its disk reads" reads "$disk" 8
scripted async 1 0 0 3
hears "it asks for a logout" ' async 3 event 1' 5
ask "logout 3 500 keep"
hears "gets one" ' down 3 nexus [0-9]+ logout' 5
ask "login 3 3"
hears "and a login" ' attached 3' 5
check "disk reads" reads "$disk" 8
scripted async 2 0 1 0
hears "it drops the connection" ' async 3 event 2' 5
hears "which is believed" ' down 3 nexus [0-9]+ target: the target announced' 5
ask "login 3 3"
hears "and back" ' attached 3' 5
scripted close
hears "it closes" ' down 3 nexus [0-9]+ reset' 5
ask "login 3 3"
hears "and back" ' attached 3' 5
scripted set login stall
ask "drop 3"
hear ' down 3' 5
ask "login 3 3"
nap 1
scripted unset login
ask "destroy 3"
hears "destroyed in the middle of a login" ' gone 3' 10
equals "nothing left" "$(kernel_sessions)" ""
end_drive
kill "$scripted_pid"
