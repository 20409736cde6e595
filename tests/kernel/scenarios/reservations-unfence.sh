#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Whatever opened a LUN before a fence never writes after it: an unfence is refused until the node
# reboots, and a fenced map has no active path, even if the daemon was not running during the fence.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

network 2
start_udev
load_modules ext4
lio_disk quorum 8
lio_disk one 64
lio_target "$iqn" 2 quorum one
arbiter=quorum
has_states() { ctl pr status --json | jq -e "[.reservations[].state] == [\"$1\", \"$1\"]"; } # STATE
is_refused() { fails_with "the unfence is refused for $1" fenced-map-in-use pr unfence --all "${@:2}"; }
start_pathd - <<<$'[initiator]\nname = iqn.2026-01.org.example:a\n[claim]\nfind-multipaths = yes'
check "node a logs in through one portal" ctl login "$iqn" --no-discovery --portal 10.0.1.2 --persistent
settle
disk=/dev/$(ls /sys/class/scsi_device/*:0/device/block)
mkdir /mnt/data
check "a plain disk is mounted" eval 'mkfs.ext4 -q -E lazy_itable_init=0 "$disk" && mount "$disk" /mnt/data' || exit
equals "the LUN has no map" "$(maps)" ""
end_pathd
start_a
attach
join_disk one
check "node a has its map" wait_until 20 find_map_of one 2 || exit
start_node b 2
on b attach
check "node b joins" on b wait_until 20 has_states joined || exit

check "an unfence without a fence succeeds" pr unfence --all

# ---- a file system on the plain disk, from before fencing was added ----

refused "its user prevents a leave" "in use.*/mnt/data" 1 pr leave --all
check "node a can still write" dd if=/dev/zero of=/mnt/data/old bs=4k count=1 conv=fsync
check "node a is fenced" on b pr fence 1 --all
cp /tmp/quorum.img /tmp/fenced.img
is_refused "a mounted plain disk"
is_refused "a mounted plain disk, with --force" --force
equals "node a has no key" "$(registrations a quorum) $(registrations a)" "0 0"
echo late >/mnt/data/late
umount /mnt/data
intact check "the old mount has not written" cmp /tmp/quorum.img /tmp/fenced.img
is_refused "a node without users"
check "the override readmits node a" pr unfence --all --without-reboot
check "the paths are active again" wait_until 10 has_active "$map" 2

# ---- a fence while the daemon is not running ----

settle
kill_pathd
check "node a is fenced without its daemon" on b pr fence 1 --all
start_pathd
check "node a reports the fence" wait_until 10 has_states fenced
check "the adopted map has no active path" wait_until 3 has_active "$map" 0
end_pathd
rm "$pathd_run/run-state"
start_pathd
is_refused "a fence that only the database records"
check "the override readmits node a again" pr unfence --all --without-reboot
check "the adopted map has active paths again" wait_until 10 has_active "$map" 2
check "node a can write" write

check "node a is fenced a third time" on b pr fence 1 --all
check "node a reports that fence" wait_until 10 has_states fenced
check "all sessions are logged out by force" ctl logout --all --force
exits "the watchdog's query fails without any map" 3 pr verify --quick --all
end_node b
