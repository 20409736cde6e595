#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A file system that was mounted before a fence never writes after it, whether or not its node had joined the LUN.
# Node a has mounted a shared map, a shared plain disk and a private map.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

write_file() { dd if=/dev/zero of="/mnt/$1/file" bs=4k count=1 conv=fsync; } # DISK
mount_new() { mkfs.ext4 -qF -E lazy_itable_init=0,lazy_journal_init=0 "$2" && mount --mkdir "$2" "/mnt/$1" && sync; } # DISK DEVICE
shared_keys() { echo "$(nodes_with_keys plain), $(nodes_with_keys shared)"; }
stays_out() { # CASE
	check "$1: the map waits for a join" wait_until 6 eval 'is_state unregistered && [ "$(sessions_up)" = 2 ]'
	nap 3 # check-interval is 1 s
	refused "$1: a join names the mount" "may have been fenced.*/mnt/shared" 1 pr join --all
	refused "$1: an unfence names the mount" "may have been fenced.*/mnt/shared" 1 pr unfence "$map"
	equals "$1: node a has no key" "$(shared_keys)" "2, 2"
	cannot_write "$1: the map fails writes" a shared
}
checksums() { cksum /tmp/plain.img /tmp/shared.img; }

network 2
start_udev
load_modules ext4
for disk in plain shared private; do lio_disk $disk 8; done
lio_target "$iqn" 2 plain shared private
start_pathd - <<<$'[initiator]\nname = iqn.2026-01.org.example:a\n[claim]\nfind-multipaths = yes'
check "node a logs in through one portal" ctl login "$iqn" --no-discovery --portal 10.0.1.2 --persistent
settle
check "a plain disk is mounted" mount_new plain "/dev/$(ls /sys/class/scsi_device/*:0/device/block)" || exit
equals "the LUN has no map" "$(maps)" ""
end_pathd
start_a
attach
for disk in private shared; do
	check "the $disk LUN has a map" wait_until 6 find_map_of $disk 2 || exit
	check "the $disk LUN is mounted" mount_new $disk "/dev/mapper/$map"
done
start_node b 2
on b attach
for disk in plain shared; do on b join_disk $disk; done

# ---- fenced before the first join ----

check "node b fences node a before its first join" on b pr fence a
for disk in plain shared; do
	refused "a join names the mount of the $disk LUN" "may have been fenced.*/mnt/$disk" 1 pr join "$(lio_wwid $disk)"
done
refused "an unfence is refused" "may have been fenced" 1 pr unfence
refused "--force does not override that" "may have been fenced" 1 pr unfence --force
equals "node a has no key" "$(shared_keys)" "2, 2"
fatal_on_success refused "the old mount cannot write" "" 1 write_file shared

printf '[map %s]\nreservation = yes\n' "$(lio_wwid shared)" >>"$work/pathd.conf"
check "pathd.conf declares the mounted LUN" ctl reload
stays_out "declared"
end_pathd
start_pathd
stays_out "declared, after a restart"
end_pathd
start_a
check "the LUN is no longer declared" wait_until 6 eval 'is_state off && has_active "$map" 2'
umount /mnt/shared
settle
exits "the unmounted LUN can be joined" 0 pr join "$map"
exits "the override joins the mounted plain disk" 0 pr join "$(lio_wwid plain)" --without-reboot
check "an unfence without a fence succeeds" pr unfence
equals "the private LUN has no key" "$(nodes_with_keys private)" ""

# ---- fenced as a member ----

check "the shared LUN is mounted again" wait_until 1 mount_new shared "/dev/mapper/$map"
refused "the user of the plain disk prevents a leave" "mounted at /mnt/plain" 1 pr leave "$(lio_wwid plain)"
for disk in plain shared; do check "the $disk file system writes" write_file $disk; done
check "node b fences node a" on b pr fence a
before=$(checksums)
exits "an unfence is refused" 3 pr unfence
exits "an unfence with --force is refused" 3 pr unfence --force
exits "a leave, which would allow a first join, is refused" 3 pr leave --all --force
for disk in plain shared; do
	fatal_on_success refused "the $disk file system cannot write" "" 1 write_file $disk
	umount /mnt/$disk
done
exits "an unfence is also refused without users" 3 pr unfence
equals "node a has no key after the fence" "$(shared_keys)" "2, 2"
intact equals "the old mounts have not written" "$(checksums)" "$before"
check "the private file system still writes" write_file private
umount /mnt/private
settle

check "all sessions are logged out by force" ctl logout --all --force
exits "the watchdog's query fails without any map" 3 pr verify --quick
reboot_node a
check "after a reboot, the unfence succeeds" agent on a
for disk in plain shared; do check "node a writes to the $disk LUN" wait_until 3 write_to $disk; done
end_node b
