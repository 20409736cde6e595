#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# On tgt, each login is a new I_T nexus, and the registrations of earlier logins remain. A member keeps its access
# until it reboots, and a fence or a leave removes all its registrations.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
needs tgtd
traffic_iops=10

listed_keys() { on b pr keys "$wwid" | grep -o 'aabbccccbbaa000.' | sort -u | xargs; }
has_both_paths() { has_registered 2 && has_active "$map" 2; }
reconnect_both() {
	fault refuse on 1
	fault refuse on 2
	wait_until 6 eval '[ "$(sessions_up)" = 0 ]' || return
	fault refuse off 1
	fault refuse off 2
	wait_until 6 eval '[ "$(sessions_up)" = 2 ]'
}

network 3
start_udev
truncate -s 64M /tmp/one.img
start_tgtd && tgt_target 1 "$iqn" && tgt_lun 1 1 /tmp/one.img one && tgt_open 1 || exit
start_a
for k in 1 2; do ctl login "$iqn" --no-discovery --persistent --portal "10.0.$k.2" >&2; done
check "a map with two paths is created" wait_map 2 6 || exit
wwid=$(map_field "$map" wwid) shared=$wwid
start_node b 2
on b ctl login "$iqn" --no-discovery --portal 10.0.3.2 >&2
check "both nodes join" eval 'wait_until 3 on b pr join "$wwid" && pr join "$wwid"' || exit
equals "node a holds the reservation" "$(pr_field holder)" aabbccccbbaa0001

check "background I/O starts" start_traffic 600
check "both sessions reconnect" reconnect_both
check "both paths return with the key" wait_until 6 has_both_paths
check "I/O completes after the reconnect" io_completes
kill_pathd
start_pathd
check "both paths have the key after a daemon restart" wait_until 6 has_both_paths
check "I/O completes after the restart" io_completes
stop_traffic "no I/O error"
settle
reboot_node a
check "node a is unfenced after a reboot" agent on a
check "both paths return after a reboot" wait_map 2 6
check "writes succeed after the reboot" write 20

check "node b fences the holder" on b agent off a
equals "only node b has a key" "$(listed_keys)" aabbccccbbaa0002
cannot_write "node a cannot write" a "$wwid"
check "both sessions of the fenced node reconnect" reconnect_both
nap 2
cannot_write "node a cannot write after a reconnect" a "$wwid"
check "node b writes" on b write_to "$wwid"

check "node a is unfenced" pr unfence --without-reboot
check "both sessions reconnect again" reconnect_both
check "both paths have the key again" wait_until 6 has_both_paths
settle
check "node a leaves" pr leave "$wwid"
equals "no registration of an earlier login remains" "$(listed_keys)" aabbccccbbaa0002
check "node a joins again" pr join "$wwid"
check "node a writes again" wait_until 3 write 20
end_node b
