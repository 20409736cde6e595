#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests `pathctl require` with a file system that spans a map and a plain disk.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs mkfs.ext4 jq

required() { ctl require list --json | jq -r '[.maps[] | .name, .state] | join(" ")'; }

network 1
start_udev
load_modules ext4
lio_disk a1 16 && lio_disk b2 16
lio_target "$iqn" 1 a1 b2
wwid=$(lio_wwid a1)
start_pathd - <<<"[map $wwid]"$'\nuse = no'
check "the login succeeds" log_in 1
check "one LUN gets a map" wait_map 1 20 || exit
settle
plain=$(ctl path list --json | jq -r '.paths[] | select(.lun == 0) | .device')
printf '0 8192 linear %s 0\n8192 8192 linear %s 0\n' "/dev/mapper/$map" "/dev/$plain" | dmsetup create both
mkdir "$work/data"
check "the file system is mounted" eval 'mkfs.ext4 -q /dev/mapper/both && mount /dev/mapper/both "$work/data"' || exit

check "require add --all succeeds" ctl require add --all
equals "it includes the plain disk" "$(required)" "$map ready $plain ready"
check_json "repeating it changes nothing" 0 '.results == []' ctl require add --all
ctl require remove --all >&2
check "a mount point can be required" ctl require add "$work/data"
equals "that requires both of its volumes" "$(required)" "$map ready $plain ready"
check "a disk can be removed from the list" ctl require remove "/dev/$plain"
equals "the map remains" "$(required)" "$map ready"
check "a disk can be required" ctl require add "/dev/$plain"
check "the map is no longer required" ctl require remove "$map"

umount "$work/data" && dmsetup remove --retry both && settle
check "the logout succeeds" ctl logout "$iqn"
end_pathd && start_pathd
equals "the disk is still required after a restart" "$(required)" "$wwid missing"
check_json "the status reports it like a missing map" 2 \
	'any(.problems[]; .kind == "disk" and .reason == "required but missing" and .io == "stalled")' ctl status --check
refused "pathctl wait fails" "LUN not present" 1 ctl wait --timeout 2s
check "the second login succeeds" log_in 1
check "pathctl wait succeeds" ctl wait
: >"$work/pathd.conf" && ctl reload >&2
check "the LUN gets a map" wait_until 20 json_matches 0 '[.maps[].state] == ["ok", "ok"]' ctl map list
check "the map meets the requirement" ctl wait
check "require remove --all succeeds" ctl require remove --all
equals "it includes the disks" "$(required)" ""

end_pathd && start_pathd - <<<$'[claim]\ntransports = none'
check "the status explains the maps of LUNs that are no longer claimed" wait_until 20 \
	json_matches 0 '[.problems[].reason] | unique == ["still exists, but pathd no longer claims its LUN"]' ctl status
