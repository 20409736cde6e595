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
ask release
ask "$base round-robin queue $none"
nap 0.5
check "a map that nothing is behind is not made" is_gone disk
ask "$base round-robin queue $all"
check "a map is made" soon states_are disk "A A A A"
check "udev makes its link" soon test -L /dev/mapper/disk
settle

# ---- no usable path: queue indefinitely, queue with a timeout, or fail ----

queues() { [[ $(dmsetup table disk) == *" queue_if_no_path "* ]]; }
queues_not() { ! queues; }
read_one() { dd if=/dev/mapper/disk of=/dev/null bs=4k count=1 iflag=direct 2>/dev/null; }
read_in_background() {
	rm -f "$work/read"
	{ read_one; echo $? >"$work/read"; } &
}
has_read() { [ -s "$work/read" ]; }

ask "fail $a $b $c $d"
hears "no path: told" " starved 1 yes" 5
read_in_background
nap 1
check "queue: the read waits" test ! -e "$work/read"
ask "$base round-robin queue $all"
hears "a path is back: told" " starved 1 no" 5
check "the read ends" wait_until 15 has_read
equals "and well" "$(cat "$work/read")" 0

ask "$base round-robin 700 $all"
nap 0.2
ask "fail $a $b $c $d"
hear ' starved 1 yes' 5
from=${heard%% *}
read_in_background
hears "timeout: its end is told" " expired 1" 5
took=$((${heard%% *} - from))
if [ $took -ge 500 ] && [ $took -lt 900 ]; then ok "in its time"; else not_ok "in its time" "$took ms instead of 700"; fi
check "the read ends" wait_until 15 has_read
equals "with an error" "$(cat "$work/read")" 1
check "it does not queue any more" queues_not
ask "$base round-robin 700 $a/0x $b/0 $c/0x $d/0x"
hears "a path is back" " starved 1 no" 5
check "and it queues again" soon queues
check "and it reads" read_one

ask "$base round-robin 3000 $all"
ask "$base round-robin 3000 $none"
hear ' starved 1 yes' 5
nap 0.1
ask "$base round-robin 3000 $all"
hear ' starved 1 no' 5
nap 3.5
check "a path in time: it goes on queueing" queues
not_heard "and nothing expires" expired

ask "$base round-robin fail $all"
check "fail: it does not queue" soon queues_not
ask "$base round-robin fail $none"
hear ' starved 1 yes' 5
read_in_background
check "the read ends" wait_until 15 has_read
equals "with an error" "$(cat "$work/read")" 1
ask "$base round-robin queue $all"
check "as before" soon states_are disk "A A A A"
check "and queueing" soon queues

# ---- the last device is removed: the map stays, with an empty table ----

ask "forget $a"
ask "forget $b"
ask "forget $c"
check "devices that left are in no table" soon table_is disk "0 $sectors multipath 1 queue_if_no_path 0 1 1 round-robin 0 1 1 $d 1"
ask "forget $d"
check "the last one leaves an empty table" soon table_is disk "0 $sectors multipath 1 queue_if_no_path 0 0 0"
ask "uses $d"
hears "that names nobody" " uses no" 5
read_in_background
nap 0.5
ask "$base round-robin queue $all"
check "it is filled again" soon states_are disk "A A A A"
check "and what waited goes on" wait_until 15 has_read
ask "uses $d"
hears "that names its devices" " uses yes" 5

# ---- adoption after a crash, during I/O ----

map=disk
mkfs.ext4 -q -E nodiscard /dev/mapper/disk
mkdir -p "$work/mnt"
mount /dev/mapper/disk "$work/mnt"
ask "fail $b"
check "one path is out" soon states_are disk "A F A A"
kill_drive
listen
start_drive
ask found
hears "it is found" " found disk wwid1" 5
ask "$base round-robin 60000 $a/0x $b/0x $c/0 $d/0x"
nap 0.5
check "while held nothing is done" states_are disk "A F A A"
ask "$base round-robin queue $a/0 $b/0 $c/0 $d/0"
check "but what is good is reinstated" soon states_are disk "A A A A"
ask "fail $c"
check "and what is dead is failed" soon states_are disk "A A F A"
ask "$base round-robin queue $a/0 $b/0 $c/0 $d/0"
ask release
nap 0.5
check "and all is well in the end" states_are disk "A A A A"
equals "without a load" "$(loads disk)" 0
not_heard "or a word" 'path_failed|starved'

ask "look 1"
hears "users are told when asked for" " users 1 1" 5
ask "look 1"
hears "also unchanged" " users 1 1" 5

# ---- adoption of a map that has no usable path and is not published again ----

umount "$work/mnt"
ask "fail $a $b $c $d"
check "no path" soon states_are disk "F F F F"
kill_drive
start_drive
read_in_background
nap 0.5
check "the read waits" test ! -e "$work/read"
ask "expect wwid1 500"
check "what was expected of it ends its queueing" wait_until 15 has_read
equals "with an error" "$(cat "$work/read")" 1
ask "$base round-robin 500 $none"
hears "told when it is published" ' starved 1 yes' 5
hears "that its time is over" ' expired 1' 5
ask "$base round-robin 500 $all"
ask release
check "it comes back" soon states_are disk "A A A A"
check "and queues again" soon queues
mount /dev/mapper/disk "$work/mnt"

# ---- resize and rename while mounted ----

echo 1 >/sys/bus/pseudo/drivers/scsi_debug/virtual_gb
for disk in "${disks[@]:0:2}"; do echo 1 >"/sys/block/$disk/device/rescan"; done
larger=$(cat "/sys/block/${disks[0]}/size")
ask "publish 1 disk wwid1 $larger round-robin queue $all"
hears "a size that not all paths have is refused" ' trouble 1 -22 ' 5
check "and nothing changed" states_are disk "A A A A"
equals "its size" "$(blockdev --getsz /dev/mapper/disk)" "$sectors"
for disk in "${disks[@]:2}"; do echo 1 >"/sys/block/$disk/device/rescan"; done
larger_is_there() { [ "$(blockdev --getsz /dev/mapper/disk)" = "$larger" ]; }
check "it grows when all have it, while mounted" wait_until 15 larger_is_there
check "the file system grows with it" resize2fs -f /dev/mapper/disk 128M

listen
ask "publish 1 other wwid1 $larger round-robin queue $all"
check "renamed while mounted" soon states_are other "A A A A"
check "its old name is gone" is_gone disk
check "udev follows" soon test -e /dev/mapper/other
check "it is written to" cp /bin/bash "$work/mnt/"
equals "renamed without a load" "$(loads other)" 1 # the rename itself is one event

# ---- removal ----

ask "remove 1"
hears "in use it is kept, and by whom is said" " kept 1 -16 .* is mounted at $work/mnt" 5
check "as it was" states_are other "A A A A"
check "queueing" eval '[[ $(dmsetup table other) == *queue_if_no_path* ]]'
check "and running" cp /bin/bash "$work/mnt/again"
umount "$work/mnt"
ask "remove 1"
hears "closed it goes" " removed 1" 5
check "for good" is_gone other

ask "$base round-robin queue $all"
check "made anew" soon states_are disk "A A A A"
settle
ask "stats 1"
exec {held}</dev/mapper/disk
nap 1
ask "stats 1"
hears "who opens it is seen when somebody asks" " users 1 1" 5
read_in_background
ask "force 1"
hears "by force it goes" " removed 1" 5
check "its devices are free" soon eval '[ -z "$(ls /sys/block/${disks[0]}/holders)" ]'
check "its I/O fails" eval '! dd if=/dev/mapper/disk of=/dev/null bs=4k count=1 iflag=direct 2>/dev/null'
exec {held}<&-
check "and it ends with its last user" soon is_gone disk

# ---- partitions ----

ask "$base round-robin queue $all"
check "made anew" soon states_are disk "A A A A"
settle
dmsetup create disk1 --uuid part1-mpath-wwid1 --table "0 20480 linear /dev/mapper/disk 2048"
settle
nap 1
ask "stats 1"
nap 1
ask "sync now"
hear ' sync now' 5
ask "stats 1"
hears "a partition nobody uses is no user" ' stats users 0 ' 5
exec {held}</dev/mapper/disk1
ask "remove 1"
hears "a partition in use keeps the map" ' kept 1 -16 ' 5
exec {held}<&-
ask "remove 1"
hears "else both go" " removed 1" 5
check "the partition" is_gone disk1
check "and the map" is_gone disk

# ---- a table load that waits for a disk does not block other maps ----

ask "$base round-robin queue $all"
ask "publish 2 second wwid2 $sectors round-robin queue $a/0 $b/0"
check "two maps" soon states_are second "A A"
check "of which one" soon states_are disk "A A A A"
settle
grep -q "User Mode Linux" /proc/cpuinfo && jiffies_per_s=100 || jiffies_per_s=250
echo $((16 * jiffies_per_s)) >/sys/bus/pseudo/drivers/scsi_debug/delay # for steps that take 1.5 s
read_in_background
nap 0.3
ask "$base round-robin queue $a/0 $b/0 $c/0"
nap 0.5
check "the load waits" test ! -s "$work/read"
dmsetup message second 0 "fail_path $b"
hears "a failure in the other map is told" ' path_failed 2 2' 2
ask "fail $a"
check "and its paths are failed" wait_until 2 states_are second "F F"
check "while the load waits" test ! -s "$work/read"
check "which ends" wait_until 15 states_are disk "F A A"
echo 0 >/sys/bus/pseudo/drivers/scsi_debug/delay
ask "remove 1"
ask "remove 2"
hear ' removed [12]' 5 && hear ' removed [12]' 5
check "both go" is_gone second

# ---- read-only ----

ask "$base ro:round-robin queue $all"
check "a read-only map" soon states_are disk "A A A A"
settle
is_read_only() { [ "$(blockdev --getro /dev/mapper/disk)" = "$1" ]; }
check "is read-only" is_read_only 1
ask "$base round-robin queue $all"
check "and writable when it is published so" soon is_read_only 0
check "a file system" mkfs.ext4 -q -L files /dev/mapper/disk
settle
udevadm trigger --action=change --settle /dev/mapper/disk # udev misses a writer while it is busy with the new table
check "udev knows it" test -e /dev/disk/by-label/files
spawn names.log stdbuf -oL udevadm monitor --udev --property --subsystem-match=block
names_pid=$spawned
wait_until 5 grep -q 'UDEV - ' "$work/names.log"
nap 0.1
ask "$base ro:round-robin queue $all"
check "read-only with a file system" soon is_read_only 1
settle
ask "$base round-robin queue $all"
check "and writable" soon is_read_only 0
settle
nap 0.3
kill "$names_pid"
# Each change causes two uevents: one for the read-only flag and one for the new table.
equals "has all its names, at all times" "$(awk 'BEGIN { RS = "" } /DEVNAME=\/dev\/dm-/ { n++ }
	/DEVLINKS=[^\n]*\/by-label\/files/ && /DEVLINKS=[^\n]*\/mapper\/disk/ { named++ }
	END { print n, named }' "$work/names.log")" "4 4"
ask "remove 1"
hear ' removed 1' 5
end_drive

# ---- another UUID prefix ----

start_drive pathd-
ask release
ask "$base round-robin queue $all"
check "another prefix" soon states_are disk "A A A A"
equals "is that of its UUID" "$(dmsetup info -c --noheadings -o uuid disk)" pathd-wwid1
settle
listen
kill_drive
start_drive
ask release
ask "$base round-robin queue $all"
ask "fail $a"
check "is taken over too" soon states_are disk "F A A A"
equals "without a load" "$(loads disk)" 0
ask "remove 1"
hear ' removed 1' 5

# ---- non-multipath holders ----

mount_bare() {
	mkfs.ext4 -q -F "/dev/${disks[0]}" 32m
	mount "/dev/${disks[0]}" "$work/mnt"
}
check "somebody mounts a path" mount_bare
ask "$base round-robin queue $a/0"
hears "a map of it cannot be made, and why" " trouble 1 -16 map disk is not made: ${disks[0]} is mounted at $work/mnt" 5
ask "$base round-robin queue $all"
nap 1
equals "nor one with the others, a second way to the same data" "$(dmsetup ls --target multipath)" "No devices found"
# Holds a whole disk as LVM and LUKS do. The kernel would still allow a map to use that disk.
volume_on() { dmsetup create volume --table "0 2048 linear $1 0"; } # DEVICE
check "somebody has a volume on another" volume_on "$b"
umount "$work/mnt"
ask "remove 1"
hears "the wish for the map ends" " removed 1" 5
ask "$base round-robin queue $all"
hears "no map is made over that" " trouble 1 -16 map disk is not made: ${disks[1]} is used by dm-.* .volume." 5
check "and the kernel has none" is_gone disk
dmsetup remove --retry volume
check "it is made when the disk is free" wait_until 15 states_are disk "A A A A"
ask "$base round-robin queue $b/0 $c/0 $d/0"
check "one path less" soon states_are disk "A A A"
check "somebody mounts that" mount_bare
ask "$base round-robin queue $all"
hears "a map that is there does without it, and why is told" " trouble 1 -16 a path is left out of map disk: ${disks[0]} is mounted" 5
umount "$work/mnt"
check "and takes it in when it is free" wait_until 15 states_are disk "A A A A"
ask "$base round-robin queue $b/0 $c/0 $d/0"
check "one path less again" soon states_are disk "A A A"
check "somebody has a volume on that" volume_on "$a"
ask "$base round-robin queue $all"
hears "the map does without it, too" " trouble 1 -16 a path is left out of map disk: ${disks[0]} is used by" 5
dmsetup remove --retry volume
check "until the volume has gone" wait_until 15 states_are disk "A A A A"
dmsetup reload disk --table "0 $sectors multipath 0 0 1 1 queue-length 0 1 1 $a 1"
dmsetup resume disk
check "what somebody else loads is put right" soon table_is disk "0 $sectors multipath 1 queue_if_no_path 0 1 1 round-robin 0 4 1 $a 1 $b 1 $c 1 $d 1"
dmsetup message disk 0 "fail_path $b"
hears "what somebody else fails is told" " path_failed 1 2" 5
ask "$base round-robin queue $a/0 $b/0@1 $c/0 $d/0"
check "until it is found good" soon states_are disk "A A A A"
dmsetup suspend --noflush disk
ask "fail $a"
nap 0.3
dmsetup resume disk
check "a message to a suspended map is sent again" soon states_are disk "F A A A"
dmsetup remove --retry disk
check "what somebody removed is made again, of the good ones" soon states_are disk "A A A"
dmsetup create taken --table "0 8 zero"
ask "publish 1 taken wwid1 $sectors round-robin queue $all"
hears "a name that is taken is told" " trouble 1 -17 .*the name taken is taken by another map" 5
dmsetup remove --retry taken
check "and taken when it is free" wait_until 15 states_are taken "A A A A"
check "two maps of one identity are refused" eval 'ask "publish 2 twin wwid1 $sectors round-robin queue $all"; hear " refused -17 " 5'
ask "remove 1"
hear ' removed 1' 5
end_drive
check "the end of the daemon" test ! -d "/proc/$drive_pid"
