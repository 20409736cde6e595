#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests "join = verified" with LIO in the kernel data plane. A second target that exports the same LUN joins
# the map, and a target that exports a clone does not. Neither leaves a reservation key behind.
. "$(dirname "$0")/../lib.sh" "$@"

network 1
start_udev
lio_disk one 64
lio_disk clone 64
echo serial-one >"$lio/core/fileio_0/clone/wwn/vpd_unit_serial"
for disk in one:a one:b clone:c; do
	lio_target "$iqn-${disk#*:}" 1 "${disk%:*}"
done
keys() { grep -c "iqn" "$lio/core/fileio_0/$1/pr/res_pr_registered_i_pts"; } # DISK
generation() { sed 's/.*: *//' "$lio/core/fileio_0/$1/pr/res_pr_generation"; } # DISK
start_pathd - <<CONF
[map]
join = verified
CONF
check "the portal is added" ctl portal add 10.0.1.2
check "login to the first target succeeds" ctl login "$iqn-a" --persistent
map=$(maps | head -1)
check "a map is created for the first target" wait_until 30 has_active "$map" 1
equals "no probe key is registered for the first target" "$(generation one)" 0x00000000
check "login to the second target succeeds" ctl login "$iqn-b" --persistent
check "the second target exports the same LUN and adds a path" wait_until 30 has_active "$map" 2
check "login to the clone's target succeeds" ctl login "$iqn-c" --persistent
check "the clone is skipped, and status reports the reason" wait_until 30 has_problem lun-skipped "$map.*temporary key.*same-array"
equals "the map still has two paths" "$(path_states "$map")" "A A"
equals "no probe key is left on the LUN" "$(keys one)" 0
equals "no probe key is left on the clone" "$(keys clone)" 0
before=$(generation one)
end_pathd
start_pathd
check "both paths are active after a restart" wait_until 30 has_active "$map" 2
equals "the restart registers no new probe key" "$(generation one)" "$before"
