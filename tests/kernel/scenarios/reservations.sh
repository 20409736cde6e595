#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests two nodes on one LIO LUN. A path must be registered before it handles I/O, after any kind of
# failure, and a restart changes nothing. Numbers in check names identify the reference scenarios.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

traffic_iops=20
network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
listed() { echo "$(<"$lio/core/fileio_0/one/pr/res_pr_registered_i_pts")"; }

fault refuse on 2
start_a
attach
check "a map with one path" wait_map 1 60 || exit
check "1: joined by itself" wait_until 30 is_state joined
start_node b 2
on b attach
check "the other node joins" wait_until 60 has_registrations b 1
check "traffic" start_traffic 600
fault refuse off 2
check "2: another path comes" wait_until 60 has_active "$map" 2
equals "2: it has the key" "$(registrations a)" 2
nap 1
before=$(listed)
failed=$(failures "$map")
kill_pathd
check "32: I/O completes without the daemon" io_completes
start_pathd
check "32: adopted" wait_until 60 has_registered 2
equals "32: nobody registered again" "$(listed)" "$before"
check "32: both paths stayed" has_active "$map" 2
check "32: I/O completes after the restart" io_completes
equals "32: no path has failed" "$(failures "$map")" "$failed"
stop_traffic "2, 32: no I/O error"
equals "1: the key is made of both ids" "$(pr_field key)" aabbccccbbaa0001
check "both nodes are seen" wait_until 30 has_keys aabbccccbbaa0001 aabbccccbbaa0002

before=$(listed)
logins() { ctl session list --json | jq '.sessions[0].logins'; }
logins_before=$(logins)
ctl session drop "$(ctl session list --json | jq -r '.sessions[0].id')" >/dev/null
check "8: it logs in again" wait_until 60 eval '[ "$(logins)" -gt "$logins_before" ] && has_registered 2'
check "8: a session is back" wait_until 60 has_active "$map" 2
equals "8: nobody registered again" "$(listed)" "$before"

exits "a leaves" 0 pr leave "$map"
equals "it has no key" "$(registrations a)" 0
second=/dev/$(disks_of 2)
check "3: a path has another key" sg_persist --out --register --param-sark=aabbccccbbaa0063 "$second"
exits "3: joined nevertheless" 0 pr join "$map"
equals "3: on the other path" "$(registered)" 1
read -r _ _ written <<<"$(sectors "$second")"
check "3: a hundred writes, no error" write 100
equals "3: none of them on that path" "$(sectors "$second" | cut -d' ' -f3)" "$written"
sg_persist --out --register --param-rk=aabbccccbbaa0063 --param-sark=0 "$second" >/dev/null
check "3: it is let in when the key is gone" wait_until 60 has_active "$map" 2
end_node b
