#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that a logout or detach without --force does not remove a device that is in use: a disk used
# directly by LVM or mounted in a container, or a map that predates the daemon.
kernel_memory=640
. "$(dirname "$0")/../lib.sh" "$@"
needs vgchange unshare
sessions() { kernel_sessions | wc -w; }
session_at() { ctl session list --json | jq ".sessions[] | select(.portal == \"10.0.$1.2:3260\") | .id"; } # K
reads() { dd if="$1" of=/dev/null bs=4k count=1 iflag=direct; } # DEVICE

network 2
start_udev
load_modules ext4
lio_disk one 64
lio_target "$iqn" 2 one
start_pathd
check "log in" log_in 2
check "a map" wait_map 2 60 || exit
disk=$(disks_of 1)
check "a volume on it" eval 'vgcreate group "/dev/mapper/$map" && lvcreate -y -L 16M -n files group'
settle
check "its group ends" vgchange -an group

# ---- LVM on a disk ----

kill_pathd
settle
check "the map is taken away" dmsetup remove --retry "$map"
check "LVM gets a disk" vgchange -ay group --devices "/dev/$disk"
start_pathd
user="$disk.* dm-[0-9]+.*group-files.*vgchange -an --devices /dev/$disk"
check "status names it, and the way out" wait_until 60 has_problem map-not-made "$user"
fails_with "no detach" "disk-in-use:$map.*$user" ctl unit detach "$iqn" 0 --within 2s
fails_with "no logout" "disk-in-use:session $(session_at 1).*$user" ctl logout "$iqn"
equals "not of the other session either" "$(sessions)" 2
fails_with "a logout of all leaves that session" "disk-in-use:$user" ctl logout --all
check "and ends the other" wait_until 30 eval '[ "$(disks_of)" = "$disk" ]'
check "the volume has its disk" reads /dev/group/files
check "log in again" ctl login "$iqn"
check "two disks" wait_until 30 eval '[ -n "$(disks_of 2)" ]'
settle
check "the way out works" vgchange -an --devices "/dev/$disk"
check "the map is made" wait_map 2 60 || exit

# ---- a volume on a path of a map, which the kernel allows ----

settle
vgchange -an group >/dev/null
check "a volume on a disk of the map" dmsetup create volume --table "0 2048 linear /dev/$disk 0"
fails_with "no logout, though the map has another path" "disk-in-use:$disk.* dm-[0-9]+.*volume" \
	ctl logout --session "$(session_at 1)"
check "status says that the unit has two users" wait_until 90 has_problem unit-shared "$disk"
check "the volume ends" dmsetup remove --retry volume
check "status has no problem" wait_until 30 ctl status --check

# ---- an existing map without a working path ----

check "a file system on the map" mkfs.ext4 -qF "/dev/mapper/$map"
settle
exec 7<"/dev/mapper/$map"
kill_pathd
fault refuse on 1
fault refuse on 2
start_pathd 7<&-
fails_with "who has it open keeps its sessions" "disk-in-use:dm-[0-9]+.*$map" ctl logout "$iqn"
queues() { dmsetup table "$map" | grep -q queue_if_no_path; }
check "it queues" queues
reads "/dev/mapper/$map" >/dev/null 2>&1 &
reader=$!
multipathd() { "$scenario_build/tools/multipathd" "$@"; }
spawn multipathd.log "$scenario_build/tools/multipathd" -d -s 7<&-
check "the front end runs" wait_until 20 multipathd show daemon
equals "a driver ends that" "$(multipathd disablequeueing map "$map")" ok
check "what waited fails" wait_until 30 eval '! kill -0 $reader' || exit
equals "and restores it" "$(multipathd restorequeueing map "$map")" ok
check "it queues again" wait_until 30 queues
fault refuse off 1
fault refuse off 2
check "and has it again" wait_until 120 ctl status --check
exec 7<&-

# ---- users that only the kernel can detect ----

settle
check "the map is removed" ctl map remove "$map"
mkdir "$work/raw"
load_modules loop
loop=$(losetup --find --show "/dev/$disk")
fails_with "no logout below a loop device" "disk-in-use:$disk.*${loop##*/}" ctl logout "$iqn"
check "which ends" losetup --detach "$loop"
settle
spawn container.log unshare --mount sh -c 'mount "$1" "$2" && touch "$3" && exec sleep 900' - "/dev/$disk" "$work/raw" "$work/mounted"
container=$spawned
check "a container mounts a disk" wait_until 30 test -e "$work/mounted"
fails_with "no logout" "disk-in-use:$disk.*mount namespace" ctl logout "$iqn"
fails_with "no detach" "disk-in-use:$disk" ctl unit detach "$iqn" 0 --within 2s
check "a map is asked for" ctl rescan "$iqn"
check "status says why there is none" wait_until 60 has_problem map-not-made "$disk"
check "it has its disk" reads "/dev/$disk"
check "by force it is detached" ctl unit detach "$iqn" 0 --force --within 120s
equals "and has lost it" "$(disks_of)" ""
kill "$container"
wait "$container"
check "log out" ctl logout "$iqn"
check "the sessions end" wait_until 30 eval '[ "$(sessions)" = 0 ]'

# ---- an existing map is removed with its sessions ----

restart_without_paths() {
	kill_pathd
	fault refuse on 1
	fault refuse on 2
	start_pathd
}
come_back() {
	fault refuse off 1
	fault refuse off 2
	ctl login "$iqn" && ctl unit attach "$iqn" 0 --within 120s && wait_map 2 60
}
has_no_map() { [ "$(dmsetup ls)" = "No devices found" ]; }
check "the unit is back" come_back || exit
check "mounted" mount "/dev/mapper/$map" "$work/raw"
restart_without_paths
equals "programs see its sessions" "$("$scenario_build/tools/iscsiadm" -m session | wc -l)" 2
fails_with "it is not called absent" "busy:$map" ctl map remove "$map"
check "a forced logout" ctl logout "$iqn" --force
umount "$work/raw" &
check "who had it does not wait in it, and it ends" wait_until 30 has_no_map || exit
check "the unit is back again" come_back || exit
settle
restart_without_paths
check "nobody has it: no force is needed" ctl logout --session "$(session_at 1)"
echo 1 >"/sys/block/$(disks_of 2)/device/delete"
check "its disks are gone" wait_until 30 eval '[ -z "$(disks_of)" ]'
settle
check "it stays for the session that may bring one" dmsetup info "$map"
check "that ends" ctl logout "$iqn"
check "and it ends" wait_until 30 has_no_map
