#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A path fault and a login while the daemon lacks file descriptors or memory. The healthy path stays in use, the status names the
# shortage, and everything recovers without a command. no-new-threads.sh does the same for threads.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
checks_timeout_factor=1

network 2
start_udev
for name in a1 a2 b1; do lio_disk $name 16; done
lio_target "$iqn-b" 2 b1
lio_target "$iqn" 2 a1
echo $'[map]\nmarginal-failures = 0' >"$work/pathd.conf"
LD_PRELOAD=$scenario_build/tests/kernel/fail-malloc.so start_pathd
check "login succeeds" log_in 2
check "the map has two paths" wait_map 2 60 || exit

is_ok() { ctl status --check; }
can_write() { timeout -s KILL 60 dd if=/dev/zero of="/dev/mapper/$map" bs=4k count=4 oflag=direct status=none; }
only_shortage() { ctl status --json | jq -ce '.problems, ([.problems[].event] == ["local-shortage"])'; }
healthy_disk=$(disks_of 2)
healthy_disk=$(<"/sys/block/${healthy_disk##*/}/dev")
break_path() { # NAME: with a write in flight
	fault black on 1
	check "$1: a write fails over" can_write
	check "$1: the broken path fails" wait_until 60 has_active "$map" 1
	fault black off 1
}
check_recovery() { # NAME
	check "$1: the map has two paths afterwards" wait_until 60 has_active "$map" 2
	check "$1: the status is ok afterwards" wait_until 60 is_ok
	equals "$1: the healthy path has not failed" "$(dmesg | grep -c "Failing path $healthy_disk\.")" 0
}
limit_descriptors() { prlimit --pid "$pathd_pid" --nofile="$1":; }

nap 10
for ((free = 0; ; free++)); do [ -L "/proc/$pathd_pid/fd/$free" ] || break; done
limit_descriptors $free
nap 40
check "at the limit: the status reports only the shortage" only_shortage
break_path "at the limit"
check "at the limit: the path recovers" wait_until 60 has_active "$map" 2
fails_with "at the limit: a login fails with the cause" out-of-descriptors ctl login "$iqn-b" --persistent
nap 10
check "at the limit: the status does not blame the target" only_shortage
limit_descriptors 4096
check "at the limit: the persistent login completes afterwards" wait_until 90 has_active mpath1 2
check_recovery "at the limit"
check "a logout succeeds" ctl logout "$iqn-b"

# This limit also makes the reserved descriptors useless.
limit_descriptors 3
udevadm trigger --subsystem-match=block --action=change
lio_lun 1 1 a2
lio_lun 2 1 a2
nap 70
check "no descriptor: both paths stay active" has_active "$map" 2
break_path "no descriptor"
nap 70
check "no descriptor: writes still succeed" can_write
limit_descriptors 4096
check_recovery "no descriptor"
check "no descriptor: the new LUN gets a map afterwards" wait_until 90 has_active mpath2 2

kill -s RTMIN "$pathd_pid"
check "each allocation fails once: a login succeeds" ctl login "$iqn-b"
check "each allocation fails once: the new map has two paths" wait_until 60 has_active mpath1 2
check "each allocation fails once: the status reports only the shortage" wait_until 10 only_shortage
break_path "each allocation fails once"
check "each allocation fails once: the path recovers" wait_until 60 has_active "$map" 2
check "each allocation fails once: a logout succeeds" ctl logout "$iqn-b"
kill -s RTMIN+1 "$pathd_pid"
nap 40
check "no memory: writes still succeed" can_write
kill -s RTMIN+2 "$pathd_pid"
check_recovery "no memory"
