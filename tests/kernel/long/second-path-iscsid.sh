#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# LVM uses the disk of one session of iscsid when the LUN gets a second session.
. "$(dirname "$0")/../lib.sh" "$@"
needs vgcreate iscsid
export LVM_SUPPRESS_FD_WARNINGS=1

has_disk() { [ -n "$(disks_of "$1")" ]; } # PORTAL
log_in_with_iscsid() { # PORTAL
	iscsiadm -m node -T "$iqn" -p "10.0.$1.2" -o new && iscsiadm -m node -T "$iqn" -p "10.0.$1.2" -l
}

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_iscsid
start_pathd
check "the first login succeeds" log_in_with_iscsid 1
check "the LUN has a plain disk" wait_until 10 has_disk 1 || exit
settle
plain=/dev/$(disks_of 1)
check "a volume is active on it" eval 'vgcreate --setautoactivation n group "$plain" && lvcreate -y -L 8M -n one group' || exit

check "the second login succeeds" log_in_with_iscsid 2
check "the status reports the user" wait_until 10 has_problem map-load-failed group-
nap 5 # pathd would remove the disk at its second attempt to create the map
expected_failure "pathd does not remove the new disk of a session of iscsid" \
	check "LVM still finds the volume group" vgs group
check "the documented command deactivates the group" vgchange -an --devices "$plain"
check "the map gets both paths" wait_until 30 find_map 2
kill -KILL "$iscsid_pid"
wait "$iscsid_pid" 2>/dev/null || :
