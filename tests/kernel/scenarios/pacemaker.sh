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
check "both nodes have their keys" eval 'wait_until 60 has_registrations a 2 && wait_until 60 has_registrations b 2'

# ---- the fencing daemon ----

cp "$scenario_build/tools/fence_pathd" /usr/sbin/
printf '%s\n' "1 localhost" "2 b" >"$work/nodes" # Pacemaker's node name without a cluster
parameters=(--option "nodes=$work/nodes" --option "socket=$pathd_run/pathd.sock")
mkdir -p /dev/shm
mount -t tmpfs shm /dev/shm # for IPC with its clients
spawn fenced.log /usr/lib/pacemaker/pacemaker-fenced --stand-alone --logfile "$work/pacemaker.log"
fenced_pid=$spawned
fencer() { stonith_admin --timeout 60 "$@"; }
check "pacemaker-fenced runs" wait_until 30 fencer --list-registered
check "it reads the agent's description" fencer --metadata --agent fence_pathd
check "and finds the parameters in order" fencer --validate --agent fence_pathd "${parameters[@]}"
check "a device" fencer --register storage --agent fence_pathd "${parameters[@]}"
check "it asks the agent whom it can fence" eval 'fencer --list b | grep -w storage'

# ---- fencing ----

check "b is fenced" fencer --fence b
equals "the unit has no key of it" "$(registrations b)" 0
equals "but all of a" "$(registrations a)" 2
check "nobody can fence who is no node" eval '! fencer --fence c'
check "a is let in, as when its cluster starts" fencer --unfence localhost
check "a writes" eval 'map=$(maps) && wait_until 30 write'
kill -TERM "$fenced_pid"
wait "$fenced_pid"
end_node b
