#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests two nodes on one LIO LUN. A path must be registered before it handles I/O, after any kind of
# failure, and a restart changes nothing. Checks with the same number belong to one test case.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
reservation=yes # the nodes join at their login

traffic_iops=20
network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
listed() { echo "$(<"$lio/core/fileio_0/one/pr/res_pr_registered_i_pts")"; }

fault refuse on 2
start_a
attach
check "a map with one path is created" wait_map 1 60 || exit
check "the node joins automatically" wait_until 30 is_state joined
start_node b 2
on b attach
check "node b joins" wait_until 60 has_registrations b 1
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

exec {user}<"/dev/mapper/$map"
fails_with "pr leave is refused while the map is open" "map-in-use:is in use" ctl pr leave "$map"
equals "the refused leave removes no registration" "$(listed)" "$before"
exits "pr leave --force succeeds while the map is open" 0 pr leave "$map" --force
exits "pr join succeeds after the forced leave" 0 pr join "$map"
check "mpathpersist unregisters while the map is open" "$scenario_build/tools/pathd-mpathpersist" --out --register \
	--param-rk=aabbccccbbaa0001 --param-sark=0 "/dev/mapper/$map"
exits "pr join succeeds after mpathpersist" 0 pr join "$map"
exec {user}<&-
exits "pr leave succeeds on node a" 0 pr leave "$map"
equals "node a has no registration after pr leave" "$(registrations a)" 0
second=/dev/$(disks_of 2)
check "another key is registered on one path" sg_persist --out --register --param-sark=aabbccccbbaa0063 "$second"
exits "pr join still succeeds" 0 pr join "$map"
equals "only the other path is registered" "$(registered)" 1
read -r _ _ written <<<"$(sectors "$second")"
check "100 writes succeed" write 100
equals "no write uses the path with the other key" "$(sectors "$second" | cut -d' ' -f3)" "$written"
sg_persist --out --register --param-rk=aabbccccbbaa0063 --param-sark=0 "$second" >/dev/null
check "the path is enabled after the other key is removed" wait_until 60 has_active "$map" 2
end_node b
