#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Whatever opened a map before a fence never writes after it: an unfence is refused while such a user
# exists, and a fenced map has no active path, even if the daemon was not running during the fence.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

network 2
start_udev
load_modules ext4 dm-snapshot
lio_disk quorum 8
lio_disk one 64
lio_target "$iqn" 2 quorum one
arbiter=quorum
has_states() { ctl pr status --json | jq -e "[.reservations[].state] == [\"$1\", \"$1\"]"; } # STATE
is_refused() { fails_with "the unfence is refused for $1" "fenced-map-in-use:$2.*reboot" pr unfence --all "${@:3}"; }
start_a
attach
join_disk one
check "node a has its map" wait_until 20 find_map_of one 2 || exit
start_node b 2
on b attach
check "node b joins" on b wait_until 20 has_states joined || exit

mkdir /mnt/data
dmsetup create files --table "0 32768 linear /dev/mapper/$map 0"
dmsetup create stripes --table "0 4096 striped 2 8 /dev/mapper/$map 32768 /dev/mapper/$map 36864"
check "a volume is mounted" eval 'mkfs.ext4 -q /dev/mapper/files && mount /dev/mapper/files /mnt/data'
check "an unfence without a fence succeeds" pr unfence --all
check "node a is fenced" on b pr fence 1 --all
is_refused "a mounted volume" "files is mounted at /mnt/data"
is_refused "a mounted volume, with --force and --keep-users" /mnt/data --force --keep-users
equals "node a has no key" "$(registrations a quorum) $(registrations a)" "0 0"
umount /mnt/data
check "unopened linear and striped volumes allow the unfence" pr unfence --all
check "the paths are active again" wait_until 10 has_active "$map" 2

# ---- a fence while the daemon is not running ----

check "a snapshot is created" dmsetup create snapshot --table "0 32768 snapshot /dev/mapper/files /dev/mapper/stripes N 8"
# shellcheck disable=SC2217 # keeps the map open
sleep 900 <"/dev/mapper/$map" &
program=$!
settle
kill_pathd
check "node a is fenced without its daemon" on b pr fence 1 --all
start_pathd
check "node a reports the fence" wait_until 10 has_states fenced
check "the adopted map has no active path" wait_until 3 has_active "$map" 0
is_refused "an unopened volume with metadata" "used by snapshot"
dmsetup remove --retry snapshot
is_refused "a process" "process $program"
kill $program
wait $program
check "a write stays in the page cache" dd if=/dev/urandom of="/dev/mapper/$map" bs=4k seek=10000 count=1
check "the unfence succeeds without users" pr unfence --all
check "the adopted map has active paths again" wait_until 10 has_active "$map" 2
check "node a can write" write
blockdev --flushbufs "/dev/mapper/$map"
intact check "the cached write was discarded" cmp -n 4096 -i $((10000 * 4096)):0 /tmp/one.img /dev/zero

# ---- a forced removal leaves the device to its users ----

check "the volume is mounted again" mount /dev/mapper/files /mnt/data
check "node a is fenced a third time" on b pr fence 1 --all
check "node a reports that fence" wait_until 10 has_states fenced
check "the map is removed by force" ctl lun detach --map-only "$map" --force
is_refused "the user of a removed map" "$map"
check "the LUN is detached by force" ctl lun detach "$iqn" 1 --force
is_refused "the user of a detached LUN" "$map"
umount /mnt/data
dmsetup remove --retry files stripes
check "the unfence succeeds when the device is gone" pr unfence --all
end_node b
