#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the status and the history of a plain disk on a session of iscsid, whose target is unreachable for longer
# than the session's timeout. The outage is a problem only while the disk is in use.
[ "${KERNEL:-}" = qemu ] || kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs iscsid mkfs.ext4

write_file() { dd if=/dev/zero of="$work/data/file" bs=64k count=1 conv=fsync status=none 2>/dev/null; }
soon() { "$@" || { nap 2; return 1; }; } # COMMAND…: idle time costs nothing, but each poll does
has_outage() { # IO
	json_matches 0 "[.problems[] | select(.disks == [\"sda\"] and .kind == \"portal\") | .io] == [\"$1\"]" ctl status
}
disk_is() { [ "$(cat /sys/block/sda/device/state)" = "$1" ]; } # STATE
incidents() { ctl history --json | jq '.incidents | length'; }

network 1
load_modules sd_mod ext4
lio_disk one 64
lio_target "$iqn" 1 one
start_iscsid
start_pathd
iscsiadm -m discovery -t st -p 10.0.1.2 >/dev/null
check "iscsid logs in" iscsiadm -m node -L all
check "its disk is listed as a volume" wait_until 20 json_matches 0 \
	'[.volumes[] | [.device, .state, .no_path_timeout_ms]] == [["sda", "ok", 120000]]' ctl lun list || exit
mkfs.ext4 -qF -E lazy_itable_init=0 /dev/sda

# ---- without a user ----

fault black on 1
check "the kernel gives up on the unused disk" wait_until 200 soon disk_is transport-offline
dd if=/dev/sda of=/dev/null count=1 iflag=direct 2>/dev/null # as a scan by LVM does
check "the status stays ok" ctl status --check
equals "the history has no incident" "$(incidents)" 0
fault black off 1
check "iscsid reconnects" wait_until 200 soon disk_is running

# ---- with a file system ----

check "a file system is mounted" eval 'mount --mkdir /dev/sda "$work/data" && write_file'
fault black on 1
check "the kernel holds the I/O" wait_until 60 soon disk_is blocked
write_file &
writer=$!
nap 10
check_json "the history has the outage before any error" 0 '[.incidents[] | [.kind, .volumes[0].name]] == [["portal", "sda"]]' ctl history
check "the status reports that I/O waits for the portal" has_outage stalled
check_json "the volume shows when its I/O will fail" 0 '.volumes[0].held_until_us / 1e6 - now | . > 60 and . < 120' ctl lun list
exits "the write fails after the timeout" 1 wait "$writer"
check "the status reports that I/O fails because of the portal" wait_until 20 soon has_outage fails
check_json "its state is failed" 0 '.state == "failed"' ctl status
equals "it does not blame this host" "$(problem_count disk-offline)" 0
check "it reports the stopped file system" wait_until 20 soon eval '! write_file && has_problem file-system-stopped sda'
check "the history has the errors" wait_until 60 soon json_matches 0 'any(.incidents[]; .kind == "portal" and .io == "fails" and .errors > 0)' ctl history

end_pathd
start_pathd
check "the next daemon also reports the disk" wait_until 60 soon has_outage fails
fault black off 1
check "iscsid reconnects again" wait_until 200 soon disk_is running
check "only the stopped file system remains a problem" wait_until 120 soon json_matches 0 \
	'[.problems[].event] == ["file-system-stopped"] and .state != "ok"' ctl status
umount "$work/data"
check "the status is ok after the unmount" wait_until 60 soon ctl status --check
equals "pathd has not changed the session's timeout" "$(cat /sys/class/iscsi_session/session*/recovery_tmo)" 120
kill -KILL "$iscsid_pid"
wait "$iscsid_pid" 2>/dev/null || :
