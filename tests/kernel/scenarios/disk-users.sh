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
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 60 || exit
disk=$(disks_of 1)
check "an LVM volume is created on the map" eval 'vgcreate group "/dev/mapper/$map" && lvcreate -y -L 16M -n files group'
settle
check "the volume group is deactivated" vgchange -an group

# ---- LVM on a disk ----

kill_pathd
settle
check "dmsetup removes the map" dmsetup remove --retry "$map"
check "LVM activates the volume directly on a disk" vgchange -ay group --devices "/dev/$disk"
start_pathd
user="$disk.* dm-[0-9]+.*group-files.*vgchange -an --devices /dev/$disk"
check "status reports the LVM volume and how to deactivate it" wait_until 60 has_problem map-load-failed "$user"
fails_with "lun detach is refused while a disk is in use" "disk-in-use:$map.*$user" ctl lun detach "$iqn" 0 --wait 2s
fails_with "logout is refused while a disk is in use" "disk-in-use:session $(session_at 1).*$user" ctl logout "$iqn"
equals "the refused logout leaves both sessions" "$(sessions)" 2
fails_with "logout --all fails for the session whose disk is in use" "disk-in-use:$user" ctl logout --all
check "logout --all logs out of the other session" wait_until 30 eval '[ "$(disks_of)" = "$disk" ]'
check "the LVM volume is still readable" reads /dev/group/files
fails_with "a second login reports that LVM prevents the map" "device-not-ready:$disk" ctl login "$iqn"
check "the new disk is removed while LVM uses the LUN" wait_until 30 eval 'has_problem map-load-failed removed && [ -z "$(disks_of 2)" ]'
settle
check "the suggested vgchange command succeeds" vgchange -an --devices "/dev/$disk"
check "the map is created once LVM releases the disk" wait_map 2 60 || exit

# ---- a volume on a path of a map, which the kernel allows ----

settle
vgchange -an group >/dev/null
check "a linear device is created on a path of the map" dmsetup create volume --table "0 2048 linear /dev/$disk 0"
fails_with "logout of that path is refused although the map has another" "disk-in-use:$disk.* dm-[0-9]+.*volume" \
	ctl logout --session "$(session_at 1)"
check "status reports that the LUN is used outside its map" wait_until 90 has_problem lun-used-outside-map "$disk"
check "the linear device is removed" dmsetup remove --retry volume
check "status reports no problem" wait_until 30 ctl status --check

# ---- an existing map without a working path ----

check "a file system is created on the map" mkfs.ext4 -qF "/dev/mapper/$map"
settle
exec 7<"/dev/mapper/$map"
kill_pathd
fault refuse on 1
fault refuse on 2
start_pathd 7<&-
fails_with "logout is refused for an open map with no verified path" "disk-in-use:dm-[0-9]+.*$map" ctl logout "$iqn"
queues() { dmsetup table "$map" | grep -q queue_if_no_path; }
check "the map has queue_if_no_path" queues
reads "/dev/mapper/$map" >/dev/null 2>&1 &
reader=$!
multipathd() { "$scenario_build/tools/multipathd" "$@"; }
spawn multipathd.log "$scenario_build/tools/multipathd" -d -s 7<&-
check "the multipathd front end runs" wait_until 20 multipathd show daemon
check "the read is queued" kill -0 $reader
equals "multipathd disablequeueing succeeds" "$(multipathd disablequeueing map "$map")" ok
check "the queued read returns" wait_until 30 eval '! kill -0 $reader' || exit
wait $reader
equals "the queued read fails" $? 1
equals "multipathd restorequeueing succeeds" "$(multipathd restorequeueing map "$map")" ok
check "the map has queue_if_no_path again" wait_until 30 queues
fault refuse off 1
fault refuse off 2
check "status reports no problem after the portals recover" wait_until 120 ctl status --check
exec 7<&-

# ---- users that only the kernel can detect ----

settle
check "the map is removed" ctl lun detach --map-only "$map"
mkdir "$work/raw"
load_modules loop
loop=$(losetup --find --show "/dev/$disk")
fails_with "logout is refused while a loop device uses a disk" "disk-in-use:$disk.*${loop##*/}" ctl logout "$iqn"
check "the loop device is detached" losetup --detach "$loop"
settle
spawn container.log unshare --mount sh -c 'mount "$1" "$2" && touch "$3" && exec sleep 900' - "/dev/$disk" "$work/raw" "$work/mounted"
container=$spawned
check "a container mounts a disk" wait_until 30 test -e "$work/mounted"
fails_with "logout is refused while a disk is in use" "disk-in-use:$disk.*mount namespace" ctl logout "$iqn"
fails_with "lun detach is refused while a disk is in use" "disk-in-use:$disk" ctl lun detach "$iqn" 0 --wait 2s
fails_with "a rescan reports the disk that prevents the map" "device-not-ready:$disk" ctl rescan "$iqn"
check "status reports the disk that prevents a map" wait_until 60 has_problem map-load-failed "$disk"
check "the container's disk is still readable" reads "/dev/$disk"
check "lun detach --force succeeds" ctl lun detach "$iqn" 0 --force --wait 120s
equals "lun detach --force removes the disks" "$(disks_of)" ""
kill "$container"
wait "$container"
check "logout succeeds" ctl logout "$iqn"
check "the kernel sessions are removed" wait_until 30 eval '[ "$(sessions)" = 0 ]'

# ---- an existing map is removed with its sessions ----

restart_without_paths() {
	kill_pathd
	fault refuse on 1
	fault refuse on 2
	start_pathd
}
restore_paths() {
	fault refuse off 1
	fault refuse off 2
	ctl login "$iqn" && ctl lun attach "$iqn" 0 --wait 120s && wait_map 2 60
}
has_no_map() { [ "$(dmsetup ls)" = "No devices found" ]; }
check "the LUN is attached again" restore_paths || exit
check "the file system is mounted" mount "/dev/mapper/$map" "$work/raw"
restart_without_paths
equals "iscsiadm lists the sessions of a map with no verified path" "$("$scenario_build/tools/iscsiadm" -m session | wc -l)" 2
fails_with "lun detach --map-only reports an unverified map as busy, not as missing" "busy:$map" ctl lun detach --map-only "$map"
check "logout --force succeeds" ctl logout "$iqn" --force
umount "$work/raw" &
check "after a forced logout, umount does not hang and the map is removed" wait_until 30 has_no_map || exit
check "the LUN is attached again after the forced logout" restore_paths || exit
settle
restart_without_paths
check "logout needs no --force if the unverified map is not open" ctl logout --session "$(session_at 1)"
echo 1 >"/sys/block/$(disks_of 2)/device/delete"
check "all disks of the map are removed" wait_until 30 eval '[ -z "$(disks_of)" ]'
settle
check "the map remains while a session could still provide a path" dmsetup info "$map"
check "logout of the last session succeeds" ctl logout "$iqn"
check "the map is removed with the last session" wait_until 30 has_no_map
