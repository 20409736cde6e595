#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests two nodes on one LIO LUN. A path must be registered before it handles I/O, after any kind of
# failure, and a restart changes nothing.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
reservation=yes

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
listed() { sed "s/ PRgen.*//" "$lio/core/fileio_0/one/pr/res_pr_registered_i_pts" | sort; } # the test of a path changes PRgen

fault refuse on 2
start_a
attach
check "the declared cluster disk has a map" wait_until 6 has_states unregistered || exit
map=$(maps)
equals "no path is active before the join" "$(active_paths "$map") $(registrations a)" "0 0"
exits "pr join --all succeeds" 0 pr join --all
check "the first path becomes active" wait_map 1 6 || exit
start_node b 2
on b attach
on b join_disk one
check "background I/O starts" start_traffic 600
fault refuse off 2
check "a second path becomes active" wait_until 60 has_active "$map" 2
equals "the new path is registered" "$(registrations a)" 2
nap 1
before=$(listed)
failed=$(failures "$map")
kill_pathd
check "I/O completes without the daemon" io_completes
start_pathd
check "the restarted daemon reports both paths as registered" wait_until 60 has_registered 2
equals "the registrations are unchanged" "$(listed)" "$before"
check "both paths stay active" has_active "$map" 2
check "I/O completes after the restart" io_completes
equals "no path has failed" "$(failures "$map")" "$failed"
stop_traffic "no I/O error"
equals "the key consists of the cluster ID and the node ID" "$(pr_field key)" aabbccccbbaa0001
check "the keys of both nodes are reported" wait_until 30 has_keys aabbccccbbaa0001 aabbccccbbaa0002

before=$(listed)
logins() { ctl session list --json | jq '.sessions[0].logins'; }
logins_before=$(logins)
ctl session drop "$(ctl session list --json | jq -r '.sessions[0].id')" >/dev/null
check "a dropped session logs in again" wait_until 60 eval '[ "$(logins)" -gt "$logins_before" ] && has_registered 2'
check "both paths are active again" wait_until 60 has_active "$map" 2
equals "the registrations are unchanged" "$(listed)" "$before"

check "another program unregisters one path" sg_persist --out --register --param-rk=aabbccccbbaa0001 "/dev/$(disks_of 2)"
check "a write gets a conflict" eval '! write 100'
check "that path is registered again" wait_until 30 has_registrations a 2
check "it becomes active again" wait_until 30 eval 'has_registered 2 && has_active "$map" 2'
check "writes succeed again" write 100
before=$(listed)

# ---- a reboot without a cluster manager ----

settle
reboot_node a
check "both paths return after a reboot, without a command" wait_map 2 6
check "writes succeed after the reboot" write 100
equals "the reboot has not changed the registrations" "$(listed)" "$before"
end_node b
