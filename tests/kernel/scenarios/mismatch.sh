#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A path that is too small or write-protected, and a clone with the WWID of its original, stay out of
# the dm-multipath table. `pathctl status` agrees with the table.
. "$(dirname "$0")/../lib.sh" "$@"

problem_paths() { ctl status --json | jq -r '[.problems[] | select(.kind == "path") | .sessions[]] | length'; }
has_problems() { [ "$(problem_paths)" = "$1" ]; }
has_table() { [ "$(path_states "$map")" = "$1" ]; }
is_read_only() { [ "$(blockdev --getro "/dev/mapper/$map")" = "$1" ]; }
write_end() { dd if=/dev/urandom of="/dev/mapper/$map" bs=4k count=8 seek=8184 oflag=direct; }
expect_one_path() { # NAME
	check "$1: the path is reported" wait_until 30 has_problems 1
	check "$1: the table has only the other path" wait_until 30 has_table A
	equals "$1: status counts one path" "$(ctl status --json | jq .counts.paths_usable)" 1
	equals "$1: the map keeps its size" "$(blockdev --getsize64 "/dev/mapper/$map")" $((32 << 20))
	check "$1: the end of the map is writable" write_end
}
expect_two_paths() { # NAME
	check "$1: the table has both paths" wait_until 30 has_active "$map" 2
	check "$1: no path is reported" wait_until 30 has_problems 0
}
# LIO applies this to LUNs that are mapped afterwards. Linux reads it when it rescans the disk.
protect() { # TPG 0|1
	fault disabled on "$1"
	lio_no_lun "$1" 0
	lio_set "$1" attrib/demo_mode_write_protect "$2"
	lio_lun "$1" 0 "gateway$1"
	fault disabled off "$1"
}
rescan_disks() { for disk in /sys/block/sd*; do echo 1 >"$disk/device/rescan"; done; }

network 2
start_udev
for disk in gateway1 gateway2 clone; do
	lio_disk $disk 32 loop
	echo aaaa0001 >$lio/core/fileio_0/$disk/wwn/vpd_unit_serial
	echo volume >$lio/core/fileio_0/$disk/wwn/product_id
done
lio_target "$iqn" 2
lio_lun 1 0 gateway1
lio_lun 2 0 gateway2
start_pathd
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 30 || exit

lio_resize gateway2 16
check "smaller: rescan succeeds" ctl rescan "$iqn"
expect_one_path smaller
rescan_disks
lio_resize gateway2 32
expect_two_paths "full size again"

protect 2 1
expect_one_path write-protected
rescan_disks
protect 2 0
expect_two_paths "writable again"

protect 1 1
check "write-protected on all paths: the first path is reported" wait_until 30 has_problems 1
protect 2 1
check "write-protected on all paths: the map is read-only" wait_until 30 is_read_only 1
expect_two_paths "write-protected on all paths"
rescan_disks
protect 1 0
protect 2 0
check "unprotected: the map is writable" wait_until 30 is_read_only 0
expect_two_paths unprotected

lio_lun 1 1 clone
lio_lun 2 1 clone
check "clone: rescan succeeds" ctl rescan "$iqn"
check "clone: both of its paths are reported" wait_until 30 has_problems 2
equals "clone: the table has the paths of the original" "$(path_states "$map")" "A A"
check "clone: the map is writable" write_end
intact check "clone: it received no writes" cmp -n $((32 << 20)) "$(cat "$work/clone.loop")" /dev/zero
