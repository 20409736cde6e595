#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests fence_pathd under pacemaker-fenced: Pacemaker can read the agent's metadata, and fencing and
# unfencing a node take effect on the LUN.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_a
attach
start_node b 2
on b attach
join_disk one a b

# ---- the fencing daemon ----

cp "$scenario_build/tools/fence_pathd" /usr/sbin/
printf '%s\n' "1 localhost" "2 b" >"$work/cluster-nodes" # Pacemaker's node name without a cluster
parameters=(--option "nodes=$work/cluster-nodes" --option "socket=$pathd_run/pathd.sock" --option "luns=$shared")
mkdir -p /dev/shm
mount -t tmpfs shm /dev/shm # for IPC with its clients
spawn fenced.log /usr/lib/pacemaker/pacemaker-fenced --stand-alone --logfile "$work/pacemaker.log"
fenced_pid=$spawned
fencer() { stonith_admin --timeout 60 "$@"; }
check "pacemaker-fenced runs" wait_until 30 fencer --list-registered
check "Pacemaker reads the agent's metadata" fencer --metadata --agent fence_pathd
check "Pacemaker validates the agent's parameters" fencer --validate --agent fence_pathd "${parameters[@]}"
check "the fence device is registered" fencer --register storage --agent fence_pathd "${parameters[@]}"
check "Pacemaker lists the device as able to fence node b" eval 'fencer --list b | grep -w storage'

# ---- fencing ----

check "Pacemaker fences node b" fencer --fence b
equals "node b has no registration" "$(registrations b)" 0
equals "node a keeps both registrations" "$(registrations a)" 2
check "fencing an unknown node fails" eval '! fencer --fence c'
check "Pacemaker unfences node a, as at cluster startup" fencer --unfence localhost
check "node a can write" eval 'map=$(maps) && wait_until 30 write'
kill -TERM "$fenced_pid"
wait "$fenced_pid"
end_node b
