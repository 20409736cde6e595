#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Two nodes are clones with one initiator name. LIO confuses their registrations, so pathd must report that cause.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
arbiter=one

agent() { "$scenario_build/tools/fence_pathd" --socket="$pathd_run/pathd.sock" --nodes=/run/nodes --action="$1" --plug=b; }
node_conf() { # NAME ID
	printf '%s\n' '[initiator]' "name = iqn.2026-01.org.example:${initiator:-clone}" '[reservation]' 'use = yes' \
		'cluster-id = aabbccccbbaa' "node-id = $2" 'check-interval = 1s' "arbiter = $(lio_wwid "$arbiter")"
}
is_reported() { ctl status | grep "same initiator name"; }

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
printf '1 a\n2 b\n' >/run/nodes
start_node b 2
on b attach
check "node b reserves the LUN" wait_until 5 grep Exclusive "$lio/core/fileio_0/one/pr/res_pr_type" || exit
start_a
attach
check "both nodes register" wait_until 5 has_registrations clone 4 || exit

refused "monitor names the cause" "node 2: it has the same initiator name" 1 agent monitor
refused "the fence names the cause" "node 2: it has the same initiator name" 1 agent off
check "the status names the cause" is_reported
check "the status is not ok" eval '! ctl status --check'

check "node b leaves" on b pr leave --all
check "node a leaves too, because it has lost its access with node b" wait_until 3 pr leave --all
end_node b
initiator=b node_conf b 2 >"$work/b/pathd.conf"
boot_node b
check "node b returns with its own name" on b wait_until 3 pr join --all
check "node a joins again" pr join --all
check "monitor succeeds" wait_until 3 agent monitor
check "the status no longer reports the name" eval '! is_reported'
check "the fence succeeds" agent off
check "node a has both paths" wait_until 3 find_map_of one 2
check "node a can write" write 10
end_node b
