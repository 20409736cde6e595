#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests "join = proven" with LIO in the kernel data plane. A second target that exports the same LUN joins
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
join = proven
CONF
check "the portal" ctl portal add 10.0.1.2
check "the first target" ctl login "$iqn-a" --persistent
map=$(maps | head -1)
check "it makes the map" wait_until 30 has_active "$map" 1
equals "nobody was asked" "$(generation one)" 0x00000000
check "the second target" ctl login "$iqn-b" --persistent
check "it has the same unit, and joins" wait_until 30 has_active "$map" 2
check "the target of the clone" ctl login "$iqn-c" --persistent
check "it does not join, and the status says why" wait_until 30 has_problem unit-left-out "$map.*reservation key.*same-storage"
equals "two paths" "$(path_states "$map")" "A A"
equals "no key is left on the unit" "$(keys one)" 0
equals "nor on the clone" "$(keys clone)" 0
before=$(generation one)
end_pathd
start_pathd
check "after a restart both are in" wait_until 30 has_active "$map" 2
equals "and nobody was asked again" "$(generation one)" "$before"
