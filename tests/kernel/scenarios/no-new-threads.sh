#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Paths recover while the daemon cannot create a thread, also if another path stays down.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
checks_timeout_factor=1

network 2
start_udev
for name in a1 a2 a3 b1; do lio_disk $name 16; done
lio_target "$iqn-b" 2 b1
lio_target "$iqn" 2 a1 a2 a3
start_pathd
check "login succeeds" log_in 2
all_have_active() { has_active mpath0 "$1" && has_active mpath1 "$1" && has_active mpath2 "$1"; } # PATHS
check "three maps have two paths" wait_until 60 all_have_active 2 || exit

forbid_threads() {
	mkdir /run/groups && mount -t cgroup2 none /run/groups && echo +pids >/run/groups/cgroup.subtree_control &&
		mkdir /run/groups/pathd && echo "$pathd_pid" >/run/groups/pathd/cgroup.procs && echo 1 >/run/groups/pathd/pids.max
}
check "the daemon may not create threads" forbid_threads || exit
nap 60 # idle threads exit
fault black on 1
fault refuse on 2
dd if=/dev/zero of=/dev/mapper/mpath0 bs=4k count=1 oflag=direct status=none &
check "all paths fail" wait_until 60 all_have_active 0
fault refuse off 2
check "one path of each map recovers" wait_until 60 all_have_active 1 || exit
check "the queued write succeeds" wait $!
fault black off 1
check "the other paths recover" wait_until 60 all_have_active 2
check "status reports no problem" wait_until 60 ctl status --check
lio_disk a4 16
lio_lun 1 3 a4
lio_lun 2 3 a4
check "a rescan completes" ctl rescan --all
check "the new LUN gets a map" wait_until 60 has_active mpath3 2
check "a login completes" ctl login "$iqn-b"
check "its map has two paths" wait_until 60 has_active mpath4 2
check "an event has reported the shortage" has_event local-shortage threads
check "a reload completes" ctl reload
