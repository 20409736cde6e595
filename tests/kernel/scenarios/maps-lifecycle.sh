#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the life cycle of a map: no usable path, adoption after a crash, rename and resize while mounted,
# removal while open, and paths that have non-multipath holders.
. "$(dirname "$0")/../lib.sh" "$@"
# shellcheck source=tests/kernel/maps.sh
. "$kernel_lib/maps.sh"

four_paths
start_udev
settle
base="publish 1 disk wwid1 $sectors"
all="$a/0 $b/0 $c/0 $d/0"
none="$a/0x $b/0x $c/0x $d/0x"
start_drive
send_line release
send_line "$base round-robin queue $none"
nap 0.5
check "a map without a usable path is not created" is_gone disk
send_line "$base round-robin queue $all"
check "a map is created" eventually states_are disk "A A A A"
check "udev creates the map's link" eventually test -L /dev/mapper/disk
settle

# ---- no usable path: queue indefinitely, queue with a timeout, or fail ----

queues() { [[ $(dmsetup table disk) == *" queue_if_no_path "* ]]; }
does_not_queue() { ! queues; }
read_one() { dd if=/dev/mapper/disk of=/dev/null bs=4k count=1 iflag=direct 2>/dev/null; }
read_in_background() {
	rm -f "$work/read"
	{ read_one; echo $? >"$work/read"; } &
}
has_read() { [ -s "$work/read" ]; }

send_line "fail $a $b $c $d"
expect_line "no usable path: the condition is reported" " no_usable_path 1 yes" 5
read_in_background
nap 1
check "queue: a read is queued" test ! -e "$work/read"
send_line "$base round-robin queue $all"
expect_line "queue: recovery of a path is reported" " no_usable_path 1 no" 5
check "the read returns" wait_until 15 has_read
equals "the queued read succeeds" "$(cat "$work/read")" 0

send_line "$base round-robin 700 $all"
nap 0.2
send_line "fail $a $b $c $d"
await_line ' no_usable_path 1 yes' 5
from=${last_line%% *}
read_in_background
expect_line "timeout: expiry is reported" " expired 1" 5
took=$((${last_line%% *} - from))
if [ $took -ge 500 ] && [ $took -lt 900 ]; then ok "the no-path timeout expires on time"; else not_ok "the no-path timeout expires on time" "$took ms instead of 700"; fi
check "the read returns" wait_until 15 has_read
equals "the read fails" "$(cat "$work/read")" 1
check "queueing is disabled after the timeout" does_not_queue
send_line "$base round-robin 700 $a/0x $b/0 $c/0x $d/0x"
expect_line "recovery of a path after the timeout is reported" " no_usable_path 1 no" 5
check "queueing is enabled again when a path recovers" eventually queues
check "a read succeeds on the recovered path" read_one

send_line "$base round-robin 3000 $all"
send_line "$base round-robin 3000 $none"
await_line ' no_usable_path 1 yes' 5
nap 0.1
send_line "$base round-robin 3000 $all"
await_line ' no_usable_path 1 no' 5
nap 3.5
check "path recovers before the timeout: queueing stays enabled" queues
expect_no_line "the cancelled timeout does not expire" expired

send_line "$base round-robin fail $all"
check "fail: queueing is disabled" eventually does_not_queue
send_line "$base round-robin fail $none"
await_line ' no_usable_path 1 yes' 5
read_in_background
check "the read returns" wait_until 15 has_read
equals "the read fails" "$(cat "$work/read")" 1
send_line "$base round-robin queue $all"
check "all paths are reinstated" eventually states_are disk "A A A A"
check "queueing is enabled again" eventually queues

# ---- the last device is removed: the map stays, with an empty table ----

send_line "forget $a"
send_line "forget $b"
send_line "forget $c"
check "removed devices are dropped from the table" eventually table_is disk "0 $sectors multipath 1 queue_if_no_path 0 1 1 round-robin 0 1 1 $d 1"
send_line "forget $d"
check "removing the last device leaves an empty table" eventually table_is disk "0 $sectors multipath 1 queue_if_no_path 0 0 0"
send_line "uses $d"
expect_line "the removed device is reported as unused" " uses no" 5
read_in_background
nap 0.5
send_line "$base round-robin queue $all"
check "the empty table gets its paths back" eventually states_are disk "A A A A"
check "the read that was queued on the empty table returns" wait_until 15 has_read
equals "the read that was queued on the empty table succeeds" "$(cat "$work/read")" 0
send_line "uses $d"
expect_line "the restored device is reported as used" " uses yes" 5

# ---- adoption after a crash, during I/O ----

map=disk
mkfs.ext4 -q -E nodiscard /dev/mapper/disk
mkdir -p "$work/mnt"
mount /dev/mapper/disk "$work/mnt"
send_line "fail $b"
check "one path is failed before the crash" eventually states_are disk "A F A A"
kill_drive
listen
start_drive
send_line found
expect_line "the map is found after a restart" " found disk wwid1" 5
send_line "$base round-robin 60000 $a/0x $b/0x $c/0 $d/0x"
nap 0.5
check "during adoption, unverified paths are not failed" states_are disk "A F A A"
send_line "$base round-robin queue $a/0 $b/0 $c/0 $d/0"
check "during adoption, a usable path is reinstated" eventually states_are disk "A A A A"
send_line "fail $c"
check "during adoption, a path that is known to be down is failed" eventually states_are disk "A A F A"
send_line "$base round-robin queue $a/0 $b/0 $c/0 $d/0"
send_line release
nap 0.5
check "all paths are active after adoption" states_are disk "A A A A"
equals "adoption loads no table" "$(loads disk)" 0
expect_no_line "adoption reports no path failure" 'path_failed|no_usable_path'

send_line "refresh-users 1"
expect_line "the open count is reported on request" " users 1 1" 5
send_line "refresh-users 1"
expect_line "the open count is reported again although it is unchanged" " users 1 1" 5

# ---- adoption of a map that has no usable path and is not published again ----

umount "$work/mnt"
send_line "fail $a $b $c $d"
check "all paths are failed before the crash" eventually states_are disk "F F F F"
kill_drive
start_drive
read_in_background
nap 0.5
check "a read is queued on the unpublished map" test ! -e "$work/read"
send_line "expect wwid1 500"
check "the no-path timeout also applies to an unpublished map" wait_until 15 has_read
equals "the read fails" "$(cat "$work/read")" 1
send_line "$base round-robin 500 $none"
expect_line "publishing the map reports that it has no usable path" ' no_usable_path 1 yes' 5
expect_line "publishing the map reports that its timeout has expired" ' expired 1' 5
send_line "$base round-robin 500 $all"
send_line release
check "the paths of the adopted map are reinstated" eventually states_are disk "A A A A"
check "queueing is enabled again on the adopted map" eventually queues
mount /dev/mapper/disk "$work/mnt"

# ---- resize and rename while mounted ----

echo 1 >/sys/bus/pseudo/drivers/scsi_debug/virtual_gb
for disk in "${disks[@]:0:2}"; do echo 1 >"/sys/block/$disk/device/rescan"; done
larger=$(cat "/sys/block/${disks[0]}/size")
send_line "publish 1 disk wwid1 $larger round-robin queue $all"
expect_line "a resize is rejected until all paths have the new size" ' map_error 1 -22 ' 5
check "the rejected resize leaves all paths active" states_are disk "A A A A"
equals "the rejected resize leaves the size unchanged" "$(blockdev --getsz /dev/mapper/disk)" "$sectors"
for disk in "${disks[@]:2}"; do echo 1 >"/sys/block/$disk/device/rescan"; done
has_larger_size() { [ "$(blockdev --getsz /dev/mapper/disk)" = "$larger" ]; }
check "the mounted map grows when all paths have the new size" wait_until 15 has_larger_size
check "the file system can be resized" resize2fs -f /dev/mapper/disk 128M

listen
send_line "publish 1 other wwid1 $larger round-robin queue $all"
check "the map is renamed while mounted" eventually states_are other "A A A A"
check "the old map name no longer exists" is_gone disk
check "udev creates the link with the new name" eventually test -e /dev/mapper/other
check "a write to the renamed map succeeds" cp /bin/bash "$work/mnt/"
equals "the rename loads no table" "$(loads other)" 1 # the rename itself is one event

# ---- removal ----

send_line "remove 1"
expect_line "removal of a mounted map fails and reports the mount point" " remove_failed 1 -16 .* is mounted at $work/mnt" 5
check "the failed removal leaves all paths active" states_are other "A A A A"
check "the failed removal leaves queueing enabled" eval '[[ $(dmsetup table other) == *queue_if_no_path* ]]'
check "a write succeeds after the failed removal" cp /bin/bash "$work/mnt/again"
umount "$work/mnt"
send_line "remove 1"
expect_line "removal succeeds after the map is unmounted" " removed 1" 5
check "the removed map no longer exists in the kernel" is_gone other

send_line "$base round-robin queue $all"
check "the map is created again" eventually states_are disk "A A A A"
settle
send_line "stats 1"
exec {held}</dev/mapper/disk
nap 1
send_line "stats 1"
expect_line "a statistics request detects that the map was opened" " users 1 1" 5
read_in_background
send_line "force 1"
expect_line "forced removal of an open map succeeds" " removed 1" 5
check "forced removal releases the disks" eventually eval '[ -z "$(ls /sys/block/${disks[0]}/holders)" ]'
check "I/O fails after the forced removal" eval '! dd if=/dev/mapper/disk of=/dev/null bs=4k count=1 iflag=direct 2>/dev/null'
exec {held}<&-
check "the device is removed at its last close" eventually is_gone disk

# ---- partitions ----

send_line "$base round-robin queue $all"
check "the map is created again" eventually states_are disk "A A A A"
settle
dmsetup create disk1 --uuid part1-mpath-wwid1 --table "0 20480 linear /dev/mapper/disk 2048"
settle
nap 1
send_line "stats 1"
nap 1
send_line "sync now"
await_line ' sync now' 5
send_line "stats 1"
expect_line "an unused partition does not count as a user" ' stats users 0 ' 5
exec {held}</dev/mapper/disk1
send_line "remove 1"
expect_line "an open partition prevents removal" ' remove_failed 1 -16 ' 5
exec {held}<&-
send_line "remove 1"
expect_line "removal succeeds after the partition is closed" " removed 1" 5
check "the partition device is removed" is_gone disk1
check "the partitioned map is removed" is_gone disk

# ---- a table load that waits for a disk does not block other maps ----

send_line "$base round-robin queue $all"
send_line "publish 2 second wwid2 $sectors round-robin queue $a/0 $b/0"
check "a second map is created" eventually states_are second "A A"
check "the first map has four active paths" eventually states_are disk "A A A A"
settle
grep -q "User Mode Linux" /proc/cpuinfo && jiffies_per_s=100 || jiffies_per_s=250
echo $((16 * jiffies_per_s)) >/sys/bus/pseudo/drivers/scsi_debug/delay # for steps that take 1.5 s
read_in_background
nap 0.3
send_line "$base round-robin queue $a/0 $b/0 $c/0"
nap 0.5
check "a table load is blocked by a slow read" test ! -s "$work/read"
dmsetup message second 0 "fail_path $b"
expect_line "a path failure in the other map is reported during the load" ' path_failed 2 2' 2
send_line "fail $a"
check "a path of the other map can be failed during the load" wait_until 2 states_are second "F F"
check "the table load is still blocked" test ! -s "$work/read"
check "the table load completes without the failed path" wait_until 15 states_are disk "A A"
equals "the table no longer has that path" "$(dmsetup table disk | grep -cw "$a")" 0
echo 0 >/sys/bus/pseudo/drivers/scsi_debug/delay
send_line "remove 1"
send_line "remove 2"
await_line ' removed [12]' 5 && await_line ' removed [12]' 5
check "the second map is removed" is_gone second

# ---- read-only ----

send_line "$base ro:round-robin queue $all"
check "a read-only map is created" eventually states_are disk "A A A A"
settle
is_read_only() { [ "$(blockdev --getro /dev/mapper/disk)" = "$1" ]; }
check "the block device is read-only" is_read_only 1
send_line "$base round-robin queue $all"
check "the map becomes writable when it is published as writable" eventually is_read_only 0
check "a file system is created on the map" mkfs.ext4 -q -L files /dev/mapper/disk
settle
udevadm trigger --action=change --settle /dev/mapper/disk # udev misses a writer while it is busy with the new table
check "udev creates the by-label link" test -e /dev/disk/by-label/files
spawn names.log stdbuf -oL udevadm monitor --udev --property --subsystem-match=block
names_pid=$spawned
wait_until 5 grep -q 'UDEV - ' "$work/names.log"
nap 0.1
send_line "$base ro:round-robin queue $all"
check "the map with a file system becomes read-only" eventually is_read_only 1
settle
send_line "$base round-robin queue $all"
check "the map with a file system becomes writable" eventually is_read_only 0
settle
nap 0.3
kill "$names_pid"
# Each change causes two uevents: one for the read-only flag and one for the new table.
equals "the map keeps its links in every uevent" "$(awk 'BEGIN { RS = "" } /DEVNAME=\/dev\/dm-/ { n++ }
	/DEVLINKS=[^\n]*\/by-label\/files/ && /DEVLINKS=[^\n]*\/mapper\/disk/ { named++ }
	END { print n, named }' "$work/names.log")" "4 4"
send_line "remove 1"
await_line ' removed 1' 5
end_drive

# ---- another UUID prefix ----

start_drive pathd-
send_line release
send_line "$base round-robin queue $all"
check "a map is created with another UUID prefix" eventually states_are disk "A A A A"
equals "the UUID has the configured prefix" "$(dmsetup info -c --noheadings -o uuid disk)" pathd-wwid1
settle
listen
kill_drive
start_drive
send_line release
send_line "$base round-robin queue $all"
send_line "fail $a"
check "a map with another UUID prefix is adopted" eventually states_are disk "F A A A"
equals "adoption loads no table" "$(loads disk)" 0
send_line "remove 1"
await_line ' removed 1' 5

# ---- non-multipath holders ----

mount_bare() {
	mkfs.ext4 -q -F "/dev/${disks[0]}" 32m
	mount "/dev/${disks[0]}" "$work/mnt"
}
check "a path's disk is mounted directly" mount_bare
send_line "$base round-robin queue $a/0"
expect_line "map creation fails and reports the mount point" " map_error 1 -16 map disk was not created: ${disks[0]} is mounted at $work/mnt" 5
send_line "$base round-robin queue $all"
nap 1
equals "no map is created from the other paths of the mounted LUN" "$(dmsetup ls --target multipath)" "No devices found"
# Holds a whole disk as LVM and LUKS do. The kernel would still allow a map to use that disk.
volume_on() { dmsetup create volume --table "0 2048 linear $1 0"; } # DEVICE
check "a linear device is created on another path's disk" volume_on "$b"
umount "$work/mnt"
send_line "remove 1"
expect_line "the pending map is cancelled" " removed 1" 5
send_line "$base round-robin queue $all"
expect_line "map creation fails and reports the linear device" " map_error 1 -16 map disk was not created: ${disks[1]} is used by dm-.* .volume." 5
check "no map exists in the kernel while the disk is held" is_gone disk
dmsetup remove --retry volume
check "the map is created when the disk is released" wait_until 15 states_are disk "A A A A"
send_line "$base round-robin queue $b/0 $c/0 $d/0"
check "one path is removed from the map" eventually states_are disk "A A A"
check "the removed path's disk is mounted directly" mount_bare
send_line "$base round-robin queue $all"
expect_line "an existing map omits the mounted disk and reports why" " map_error 1 -16 skipped a path of map disk: ${disks[0]} is mounted" 5
umount "$work/mnt"
check "the disk is added after it is unmounted" wait_until 15 states_are disk "A A A A"
send_line "$base round-robin queue $b/0 $c/0 $d/0"
check "the path is removed again" eventually states_are disk "A A A"
check "a linear device is created on the removed path's disk" volume_on "$a"
send_line "$base round-robin queue $all"
expect_line "an existing map omits the held disk and reports why" " map_error 1 -16 skipped a path of map disk: ${disks[0]} is used by" 5
dmsetup remove --retry volume
check "the disk is added after the linear device is removed" wait_until 15 states_are disk "A A A A"
dmsetup reload disk --table "0 $sectors multipath 0 0 1 1 queue-length 0 1 1 $a 1"
dmsetup resume disk
check "a table loaded by another program is replaced" eventually table_is disk "0 $sectors multipath 1 queue_if_no_path 0 1 1 round-robin 0 4 1 $a 1 $b 1 $c 1 $d 1"
dmsetup message disk 0 "fail_path $b"
expect_line "a path failed by another program is reported" " path_failed 1 2" 5
send_line "$base round-robin queue $a/0 $b/0@1 $c/0 $d/0"
check "that path is reinstated after it is verified" eventually states_are disk "A A A A"
dmsetup suspend --noflush disk
send_line "fail $a"
nap 0.3
dmsetup resume disk
check "a message to a suspended map is sent again" eventually states_are disk "F A A A"
dmsetup remove --retry disk
expect_line "a removal by another program is reported" " changed 1 5" 5
nap 0.3
check "the map is not recreated" eval '! dmsetup info disk'
dmsetup create taken --table "0 8 zero"
send_line "publish 1 taken wwid1 $sectors round-robin queue $all"
expect_line "a rename to a name that is in use reports the conflict" " map_error 1 -17 .*the name taken is already used by" 5
dmsetup remove --retry taken
check "the map is renamed once the name is free" wait_until 15 states_are taken "A A A A"
check "a second map with the same WWID is rejected" eval 'send_line "publish 2 twin wwid1 $sectors round-robin queue $all"; await_line " refused -17 " 5'
send_line "remove 1"
await_line ' removed 1' 5
end_drive
check "the test program exits" test ! -d "/proc/$drive_pid"
