#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Maps and plain disks are both volumes: they are listed with their mount points, commands accept those, and an outage
# is equally severe for both. The first target has a map, and the second one a plain disk.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs jq mkfs.ext4

volume_is() { [ "$(ctl lun list "$1" --names)" = "$2" ]; } # ARGUMENT NAME
metrics() { PATHD_SOCKET=$pathd_run/pathd.sock "$scenario_build/tools/pathd-metrics" --no-histograms </dev/null; }
prints() { "${@:2}" | tee /dev/stderr | grep -qE "$1"; } # PATTERN COMMAND…
rejects() { local output; ! output=$("${@:2}" 2>&1) && prints "$1" echo "$output"; } # PATTERN COMMAND…
disk_is() { json_matches 0 ".volumes[0].state == \"$1\"" ctl lun list "$disk"; } # STATE
write_block() { dd if=/dev/zero of="$1" bs=4k count=1 oflag=direct conv=fsync status=none; } # FILE
seconds_left() { ctl lun list "$disk" --json | jq '.volumes[0].held_until_us / 1e6 - now | round'; }

network 2
start_udev
load_modules ext4
lio_disk one 16
lio_disk two 16
lio_target "$iqn" 2 one
lio_target "$iqn-nas" 1 two
start_pathd - <<<$'[claim]\nfind-multipaths = yes'
check "both logins succeed" eval 'log_in 2 && ctl login "$iqn-nas" && wait_map 2 60' || exit
check "the status counts the plain disk" wait_until 30 json_matches 0 '.counts | .disks_ok == 1 and .paths_usable == 3' ctl status
settle
read -r path disk < <(ctl path list --json | jq -r '.paths[] | select(.disk_state) | "\(.name) \(.device)"')
check "both volumes are mounted, the map through another device" eval 'dmsetup create upper --table "0 16384 linear /dev/mapper/$map 0" &&
	mkfs.ext4 -qE lazy_itable_init=0 /dev/mapper/upper && mkfs.ext4 -qE lazy_itable_init=0 "/dev/$disk" &&
	mount -m /dev/mapper/upper /run/db && mount -m "/dev/$disk" "/run/my files"' || exit

check_json "lun list shows the target, LUN and mount points of both" 0 "[.volumes[] | [.name, .target, .lun, .mount_points]] ==
	[[\"$map\", \"$iqn\", 0, [\"/run/db\"]], [\"$disk\", \"$iqn-nas\", 0, [\"/run/my files\"]]]" ctl lun list
check "map show names the target" prints "target +$iqn, LUN 0" ctl map show "$map"
check "map show accepts and shows a mount point" prints "mounted +/run/db" ctl map show /run/db/
check "map show accepts a path" prints "^$map " ctl map show 2:0
check "map show explains that a plain disk has no map" rejects "plain disk" ctl map show "/run/my files"
check "a link to a file system selects the volume below it" volume_is "/dev/disk/by-uuid/$(blkid -o value -s UUID /dev/mapper/upper)" "$map"
check "a link selects a plain disk" volume_is "/dev/disk/by-path/ip-10.0.1.2:3260-iscsi-$iqn-nas-lun-0" "$disk"
check "a path selects a plain disk" volume_is "$path" "$disk"
check "a directory is not taken for its mount point" rejects "not a mount point" ctl lun list /run/db/lost+found
check_json "what-if accepts a session and names its plain disk" 1 ".disks == [\"$disk\"]" ctl what-if "${path%:*}"
check "the status shows the timeout" prints "after 120 s" ctl status
check "the status shows how to extend it" prints "login TARGET --recovery-timeout" ctl status
check_json "a plain disk has I/O counters" 0 '.paths | length == 1 and .[0].writes > 0 and .[0].errors == 0' ctl stats "/run/my files"
check "the metrics have its mount point" prints "^pathd_volume_info.*device=\"$disk\",mount_points=\"/run/my files\"" metrics

write_block "/run/my files/file"
fault refuse on 1
check "the plain disk queues its I/O in an outage" wait_until 30 disk_is queueing
write_block "/run/my files/file" &
writer=$!
nap 30
left=$(seconds_left)
check "the deadline is 120 s after the failure" test "$left" -gt 75 -a "$left" -le 90
check_json "one critical problem names the map and the disk" 2 ".problems | length == 1 and
	(.[0] | .io == \"stalled\" and .disks == [\"$disk\"] and .maps == [\"$map\"] and (.impact | test(\"will fail in [0-9]+ s\")))" ctl status --check
check "a mount point is accepted while its I/O hangs" volume_is "/run/my files" "$disk"
check "top shows the disk" prints "^$disk +- +- +queueing" ctl top "/run/my files" --count 1
nap $(($(seconds_left) - 3))
check "the write still waits shortly before the deadline" kill -0 $writer
nap 12 # the kernel's timer wheel rounds a long timeout up by several seconds
check "the disk is failing after the deadline" disk_is failing
check "the write has failed" eval '! wait $writer'
check_json "the history shows that the disk has no path" 0 'any(.incidents[]; .paths == 1 and .paths_usable == 0)' ctl history
check "the metrics show the state" prints '^pathd_volume_state\{map="",.*state="failing"' metrics
check "the metrics count the errors" prints '^pathd_volume_errors_total\{map="",.* [1-9]' metrics
check "the journal cannot be written" eval '! { touch "/run/my files/other" && sync -f "/run/my files"; }'
nap 3

end_pathd
start_pathd
check "the next daemon also reports the failed disk" wait_until 30 json_matches 2 "any(.problems[]; .disks == [\"$disk\"])" ctl status --check
fault refuse off 1
check "the path of the disk recovers" wait_until 60 json_matches 0 ".volumes[0].paths_usable == 1" ctl lun list "$disk"
check "its stopped file system is still reported" wait_until 10 json_matches 2 "any(.problems[]; .event == \"file-system-stopped\" and .disks == [\"$disk\"])" ctl status --check
check "the disk is failing until the unmount" wait_until 5 disk_is failing
check "a mounted plain disk is not detached" rejects "mounted" ctl lun detach "/run/my files"
umount "/run/my files"
check "the disk is ok after the unmount" wait_until 60 disk_is ok
check "the advised command extends the timeout of an adopted session" eval 'ctl login "$iqn-nas" --recovery-timeout 15min &&
	wait_until 10 json_matches 0 ".disk_timeout_s == 900" ctl status && wait_until 10 grep -x 900 /sys/class/iscsi_session/*/recovery_tmo'
fault refuse on 1 && wait_until 30 disk_is queueing >&2
kill_pathd
start_pathd
check "the next daemon also reports an unmounted disk that was written" wait_until 30 json_matches 0 "any(.problems[]; .disks == [\"$disk\"])" ctl status
check_json "the gap in the history lists that disk" 0 "any(.incidents[]; .what == \"pathd\" and any(.volumes[]; .name == \"$disk\"))" ctl history
fault refuse off 1
check "the unmounted disk recovers" wait_until 60 disk_is ok
check "a plain disk is detached by its name" eval 'ctl lun detach "$disk" && [ ! -e "/sys/block/$disk" ]'

end_pathd
rm /dev/kmsg
start_pathd
check "without the kernel's log, a map has no error counter" wait_until 30 json_matches 0 '.maps[0].stats | has("ios") and (has("errors") | not)' ctl map list
check "map show does not claim that there were no errors" prints "errors unknown" ctl map show "$map"
check "top does not either" prints "^$map .* - +-$" ctl top --count 1
