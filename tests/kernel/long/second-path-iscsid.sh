#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# LVM keeps the volume group on the disk of one session of iscsid when the LUN gets a second session.
. "$(dirname "$0")/../lib.sh" "$@"
needs vgcreate iscsid
export LVM_SUPPRESS_FD_WARNINGS=1

has_disk() { [ -n "$(disks_of "$1")" ]; } # PORTAL
is_removed() { ! has_disk 2 && has_problem map-load-failed "removed.*group-"; }

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_iscsid
start_pathd
check "the first login succeeds" log_in_node "$iqn" 10.0.1.2
check "the LUN has a plain disk" wait_until 10 has_disk 1 || exit
settle
plain=/dev/$(disks_of 1)
check "a volume is active on it" eval 'vgcreate --setautoactivation n group "$plain" && lvcreate -y -L 8M -n one group' || exit

check "the second login succeeds" log_in_node "$iqn" 10.0.2.2
check "the new disk is removed, and the status reports that" wait_until 20 is_removed || exit
check "LVM still finds the volume group" vgs group
iscsiadm -m session --rescan >/dev/null
kill_pathd
start_pathd
check "the next daemon reports the removed disk" wait_until 20 is_removed || exit
check "the volume group is deactivated" vgchange -an group
check "the map gets both paths" wait_until 30 find_map 2 || exit
check "the status is ok" wait_until 10 ctl status --check

# ---- disks that the host may depend on ----

check "iscsid logs out" iscsiadm -m node -U all
check "the map is removed" wait_until 20 json_matches 0 '.maps == []' ctl map list
ctl map purge "$map" &>/dev/null
check "iscsid logs in to one portal again" log_in_node "$iqn" 10.0.1.2
check "LVM uses the plain disk again" wait_until 10 vgchange -ay group || exit
end_pathd
check "iscsid logs in to the other portal without pathd" log_in_node "$iqn" 10.0.2.2
wait_until 10 has_disk 2 && settle
start_pathd
check "the status reports the user" wait_until 10 has_problem map-load-failed group-
nap 12 # two attempts to create the map
check "a disk that is older than the daemon stays" has_disk 2
iscsiadm -m node -T "$iqn" -p 10.0.2.2 -u >/dev/null
check "the second session is created again" log_in_node "$iqn" 10.0.2.2
check "its disk is removed" wait_until 20 is_removed || exit
printf '[map %s]\nuse = no\n' "$(lio_wwid one)" >"$work/pathd.conf"
check "the LUN is excluded" ctl reload
check "the excluded LUN has both disks" wait_until 20 has_disk 2
kill -KILL "$iscsid_pid"
wait "$iscsid_pid" 2>/dev/null || :
