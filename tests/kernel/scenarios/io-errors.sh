#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# If I/O fails although the paths work, the status names the volume and the reason. LUN 0 is a map, and
# LUN 1 is a plain disk. Usage: io-errors.sh [FILE-SYSTEM…]
[ -n "${KERNEL_SUITE:-}" ] || kernel_virtual_time=yes
mib=16
[ $# = 0 ] || mib=320 kernel_memory=1024 # XFS needs 300 MiB
. "$(dirname "$0")/../lib.sh" "$@"
needs jq
target=$PATHD_SOURCE/tests/targets/scripted/scripted-target

scripted() { "$target" --send "$work/scripted" "$@" >&2 || exit; }
reject_writes() { scripted heal "$1"; scripted fault "$1" 2a -1 "${@:2}"; nap 5; } # LUN STATUS [SENSE…]; the log's limit expires
write_fails() { ! dd if=/dev/zero of="$1" bs=4k count=1 oflag=direct conv=nocreat status=none; } # DEVICE
read_fails() { ! dd if="$1" of=/dev/null bs=4k count=1 iflag=direct status=none; } # DEVICE
problems() { ctl status --json | jq -r '.problems[] | "\(.event) \(.what): \(.reason)"'; }
reports() { nap 3; problems | tee /dev/stderr | grep -q "$1"; } # PATTERN
is_ok() { nap "$1"; equals "$2" "$(problems)" ""; } # SECONDS DESCRIPTION

network 2
load_modules sd_mod dm-mod
start_udev
spawn scripted.log nsenter --net=/run/netns/tgt "$target" --name "$iqn" --control "$work/scripted" \
	--port 10.0.1.2:3260 --port 10.0.2.2:3260 --tag-per-portal --lun 0=mapped,$((mib << 20)) --lun 1=plain,1048576
check "the target starts" wait_until 60 test -S "$work/scripted" || exit
scripted vendor 1 PLAIN
printf '[claim]\nexclude = PLAIN/*\n' >"$work/pathd.conf"
start_pathd
check "login succeeds" log_in 2 --persistent
check "the map has two paths" wait_map 2 60 || exit
settle
device=/dev/$(map_field "$map" device)
plain=$(ctl path list --json | jq -r 'first(.paths[] | select(.lun == 1)).device')

echo "<3>critical medium error, dev ${device#/dev/}, sector 0 op 0x0:(READ) flags 0x0" >/dev/kmsg
is_ok 3 "a message from user space is ignored"
dmsetup create upper --table "0 16384 linear $device 0"
check "a file system is mounted on top of the map" eval 'modprobe ext4 && mkfs.ext4 -q /dev/mapper/upper &&
	mount /dev/mapper/upper /mnt && touch /mnt/old && sync -f /mnt' || exit
printf '0 8 linear %s 0\n8 16376 error\n' "$device" | dmsetup load upper && dmsetup resume --nolockfs upper
check "the upper device stops it, as a full snapshot does" eval 'touch /mnt/old; sync /mnt/old; dmesg | grep "Aborting journal"'
is_ok 3 "the map is not blamed for that"
umount /mnt && dmsetup remove --retry upper
scripted fault 0 28 -1 18
check "a read of an unused LUN gets a reservation conflict" read_fails "$device"
is_ok 3 "that is no problem, as on a passive cluster node"

reject_writes 0 18
check "a write gets a reservation conflict" write_fails "$device"
check "the status names the map and the reservation" reports "^lun-reservation-conflict map $map: .*LUN$"
equals "the error is counted" "$(map_field "$map" stats.errors)" 1
reject_writes 1 02 07 27 07
check "a write to the full plain disk fails" write_fails "/dev/$plain"
check "the status names that disk" reports "^lun-out-of-space disk $plain: "
check_json "the status is failed, and counts both volumes as failing" 2 \
	'.counts | [.maps_ok, .maps_failing, .disks - .disks_ok, .disks_failing] == [0, 1, 1, 1]' ctl status --check
check_json "both volumes are failing" 0 "[.volumes[] | select(.state == \"failing\").name] == [\"$map\", \"$plain\"]" ctl lun list
check "top shows that" eval 'ctl top --count 1 | grep -E "^$plain .* failing"'
reject_writes 0 02 07 27 07
for _ in {1..6}; do write_fails "$device"; done
check "after many errors, the status warns of the log's limit" reports "^lun-out-of-space map $map: .*other volumes may be affected"
scripted heal 0
is_ok 63 "the problems end a minute after the last error"

# A slow plain disk with a long queue raises no alarm, but one that completes nothing does.
scripted heal 1
scripted set slow_opcode 40 # READ (10)
scripted set slow_opcode_ms 700
readers=()
for block in {1..12}; do
	dd if="/dev/$plain" of=/dev/null bs=4k skip=$((8 * block)) count=1 iflag=direct status=none &
	readers+=($!)
done
check "the slow reads complete" wait "${readers[@]}"
scripted unset slow_opcode
nap 3
equals "they are no stall" "$(event_count io-stalled)" 0
scripted fault 1 28 -1 08
dd if="/dev/$plain" of=/dev/null bs=4k count=1 iflag=direct status=none &
reader=$!
nap 5
check "a read of the plain disk that gets BUSY is stalled" reports "^io-stalled disk $plain: .*retry"
scripted heal 1
check "that read completes" wait $reader
is_ok 4 "the stall has ended"
check_json "the history has the stall and its length" 0 \
	"any(.incidents[]; any((.problems // [.])[]; .event == \"io-stalled\") and .waited_on == \"$plain\" and .longest_wait_ms > 7000)" ctl history

for type in "${@:-ext4}"; do
	dmsetup create volume --table "0 $((mib << 11)) linear $device 0"
	check "$type: it is mounted on top of the map" eval "wipefs -qa /dev/mapper/volume && mkfs.$type -q /dev/mapper/volume &&
		modprobe $type && mount -t $type /dev/mapper/volume /mnt" || exit
	reject_writes 0 02 07 27 07
	check "$type: it cannot commit a change" eval '! { touch /mnt/file && sync /mnt/file && sync -f /mnt; }'
	scripted heal 0
	nap 10
	check "$type: it stays unusable after the fault" eval '! touch /mnt/other'
	check "$type: the status names the map and the mount point" reports "^file-system-stopped map $map: .*/mnt"
	end_pathd
	start_pathd
	check "$type: so does the next daemon" wait_until 20 reports "^file-system-stopped map $map: .*/mnt"
	nap 55
	check "$type: that report outlasts the errors" reports "^file-system-stopped map $map: .*/mnt"
	check_json "$type: the status stays failed" 2 '.counts.maps_failing == 1' ctl status --check
	check "$type: it works after a new mount" eval "umount /mnt && mount -t $type /dev/mapper/volume /mnt && touch /mnt/other"
	is_ok 5 "$type: the problem has ended"
	umount /mnt && dmsetup remove --retry volume
done

exec {user}<>"$device"
scripted readonly 0 yes
ctl rescan --all >&2
check "the status reports write protection under a user" wait_until 60 reports "^lun-write-protected map $map"
exec {user}<&-
is_ok 35 "a write-protected LUN without users is no problem"
