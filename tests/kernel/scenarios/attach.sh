#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Attaches and detaches single LUNs, as volume drivers for containers and virtual machines do. A detached
# LUN must leave nothing behind and must not reappear.
# Usage: attach.sh [ROUNDS [faults|no-faults [SEED]]]
# ROUNDS is the number of additional attach and detach cycles, three of which run concurrently. With "faults",
# the daemon is killed and paths fail during these cycles, in an order that SEED determines.
. "$(dirname "$0")/../lib.sh" "$@"
rounds=${1:-50} fault_mode=${2:-faults} seed=${3:-${PATHD_TEST_SEED:-1}}
last_lun=4

disks_at() { # LUN: prints its disks on all sessions
	local found=()
	for disk in /sys/class/iscsi_session/session*/device/target*/*:"$1"/block/sd*; do
		[ ! -e "$disk" ] || found+=("${disk##*/}")
	done
	echo "${found[*]}"
}
none_at() { [ -z "$(compgen -G "/sys/class/iscsi_session/session*/device/target*/*:$1")" ]; } # LUN: no SCSI device at all
maps() { dmsetup ls | grep -c '('; }
partition() { # DEVICE: writes an MBR with one partition of 16384 sectors at sector 2048
	printf '\0\0\0\0\x83\0\0\0\0\x08\0\0\0\x40\0\0' | dd of="$1" bs=1 seek=446 conv=notrunc &&
		printf '\x55\xaa' | dd of="$1" bs=1 seek=510 conv=notrunc
}

network 2
start_udev
disks=()
for lun_number in $(seq 0 $last_lun); do
	lio_disk "v$lun_number" 24
	echo "eeee000$lun_number" >"$lio/core/fileio_0/v$lun_number/wwn/vpd_unit_serial"
	disks+=("v$lun_number")
done
echo 1 >"$lio/core/fileio_0/v4/attrib/emulate_write_cache"
lio_target "$iqn" 2 "${disks[@]}"
start_pathd
check "login succeeds with manual scanning" log_in 2 --scan manual
nap 1
equals "no disk exists" "$(disks_of)" ""

# ---- querying LUNs without attaching them ----

session=$(ctl session list --names | head -1)
no_disks() { [ -z "$(disks_of)" ]; }
equals "REPORT LUNS works on a session without disks" "$(ctl scsi "$session:0" luns | xargs)" "$(seq 0 $last_lun | xargs)"
equals "READ CAPACITY works on a LUN without a disk" "$(ctl scsi "$session:4" capacity)" "49152 blocks of 512 bytes"
refused "INQUIRY works on a LUN without a disk" "LIO-ORG" 0 ctl scsi "$session:4" inquiry
fails_with "INQUIRY to a nonexistent LUN fails" lun-not-found ctl scsi "$session:99" inquiry
ctl rescan "$iqn" >/dev/null
check "the queries leave no disk" wait_until 60 no_disks
equals "the queries create no map" "$(maps)" 0

# ---- a single LUN ----

node=$(ctl lun attach "$iqn" 4 --paths 2 --wait 20s) || not_ok "lun attach succeeds" "$(tail -1 "$work/pathd.log")"
check "lun attach prints the block device" test -b "$node"
equals "lun attach creates only the disks of that LUN" "$(disks_of | wc -w)" 2
check "a partition is created" partition "$node"
check "lun detach succeeds" ctl lun detach "${node##*/}"
equals "a second lun attach prints the same device" "$(ctl lun attach "$iqn" 4)" "$node"
check "a device is created for the partition" wait_until 20 test -b "$node-part1"
mkdir -p "$work/mount"
check "the partition is formatted and mounted" eval 'mkfs.ext4 -q "$node-part1" && mount "$node-part1" "$work/mount"'
fails_with "lun detach of a mounted LUN fails and reports the mount point" "busy:$work/mount" ctl lun detach "${node##*/}"
check "the file system is writable after the failed detach" touch "$work/mount/file"
umount "$work/mount"
check "lun detach succeeds" ctl lun detach "${node##*/}"
equals "lun detach removes the map and its partition" "$(maps)" 0
check "lun detach removes the disks" none_at 4
equals "lun detach causes no warning about the map's state" "$(ctl events --past | grep -c -- '-> new')" 0
check "rescan succeeds after the detach" ctl rescan "$iqn"
nap 1
equals "no disk exists" "$(disks_of)" ""

# ---- a LUN that appears later ----

lun_is_not_found() { has_cause lun-not-found "LUN 9" ctl lun attach "$iqn" 9 --wait 2s; }
check "lun attach reports a nonexistent LUN" wait_until 20 lun_is_not_found
ctl lun attach "$iqn" 9 --wait 2min >"$work/out" 2>&1 &
waiting=$!
check "lun attach waits for a LUN that does not exist yet" wait_until 20 eval 'ctl path list --json | grep -q "\"lun\": *9"'
for k in 1 2; do lio_lun $k 9 v0; done
check "lun attach succeeds when the target exports the LUN" wait $waiting
check "lun detach succeeds" ctl lun detach "$iqn" 9

# Unlike other targets, LIO does not use flat space addressing for LUNs above 255.
for k in 1 2; do lio_lun $k 300 v0; done
node=$(ctl lun attach "$iqn" 300 --paths 2 --wait 2min) || not_ok "lun attach succeeds for a LUN above 255" "$(tail -1 "$work/pathd.log")"
check "only the disks of LUN 300 exist" wait_until 60 eval '[ "$(disks_of | wc -w)" = 2 ] && [ -n "$(disks_at 300)" ]'
settle
check "logout succeeds" ctl logout "$iqn"
check "the LUN's disks are removed" wait_until 60 none_at 300
check "login succeeds" log_in 2 --scan manual
check "an attached LUN above 255 is restored at login" wait_until 60 has_active "${node##*/}" 2
check "lun detach succeeds" ctl lun detach "$iqn" 300
check "no disk is left" wait_until 60 no_disks

# For a removed device, udev deletes the database entry and then the links. Simulate the state in between.
node=$(ctl lun attach "$iqn" 4)
settle
entry=/run/udev/data/b$(dmsetup info -c --noheadings -o major,minor "${node##*/}")
udevadm control --stop-exec-queue
check "lun detach succeeds" ctl lun detach "$iqn" 4
rm "$entry"
refused "a link that udev is about to remove is not printed" "pathctl:" 1 ctl lun attach "$iqn" 4 --wait 3s
udevadm control --start-exec-queue
check "lun detach succeeds" ctl lun detach "$iqn" 4
settle

# The same must hold for a restarted daemon, which does not know when the map was created.
node=$(ctl lun attach "$iqn" 4)
settle
udevadm control --stop-exec-queue
check "lun detach succeeds" ctl lun detach "$iqn" 4
ctl lun attach "$iqn" 4 --wait 2min >"$work/out" 2>&1 &
check "the map is created again" wait_until 60 has_active "${node##*/}" 2
kill_pathd
wait $!
start_pathd
check "the map is adopted after a restart" wait_until 60 has_usable "${node##*/}" 2
refused "the link of the previous map is not printed" "pathctl:" 1 ctl lun attach "$iqn" 4 --wait 3s
check "the error blames udev, not the network" \
	wait_until 10 has_cause device-not-ready '' ctl lun attach "$iqn" 4 --wait 1s
udevadm control --start-exec-queue
equals "the current map's link is printed once udev has caught up" "$(ctl lun attach "$iqn" 4 --wait 2min)" "$node"
check "lun detach succeeds" ctl lun detach "$iqn" 4
settle

# Lets udev process the queued events of a removed device, and blocks it at the first event with ACTION.
hold_at() { # ACTION [DEVICE]
	echo "KERNEL==\"${2:-dm-*}\", ACTION==\"$1\", PROGRAM=\"/usr/bin/flock $work/gate /bin/true\"" >/etc/udev/rules.d/01-gate.rules
	exec {gate}>"$work/gate"
	flock "$gate"
	udevadm control --reload --start-exec-queue
	check "udev is blocked at the $1 event" wait_until 60 grep -q -- '-> FLOCK' /proc/locks
}
unblock_udev() {
	flock -u "$gate"
	exec {gate}>&-
	rm /etc/udev/rules.d/01-gate.rules
	udevadm control --reload
	settle
}

# udev creates the links of a map in no fixed order. Simulate the state after the first one.
udevadm control --stop-exec-queue
ctl lun attach "$iqn" 4 --wait 2min >"$work/out" 2>&1 &
check "the map is created while udev is stopped" wait_until 60 has_active "${node##*/}" 2
hold_at change
ln -s "../dm-$(dmsetup info -c --noheadings -o minor "${node##*/}")" "$node"
refused "lun attach waits for all links of the map" "pathctl:" 1 ctl lun attach "$iqn" 4 --wait 1s
unblock_udev
check "lun attach succeeds once udev has created them" wait $!
check "lun detach succeeds" ctl lun detach "$iqn" 4
settle

# A map is so short-lived that udev processes its events after the next map is created. From those events
# udev creates the next map's link before it writes its database, and then removes the link again.
udevadm control --stop-exec-queue
for step in first second; do
	ctl lun attach "$iqn" 4 --wait 2min >"$work/out" 2>&1 &
	check "the $step map is created" wait_until 60 has_active "${node##*/}" 2
	[ $step = second ] || check "lun detach succeeds" ctl lun detach "$iqn" 4
done
hold_at change
ln -s "../dm-$(dmsetup info -c --noheadings -o minor "${node##*/}")" "$node"
refused "a link from the events of an earlier map is not printed" "pathctl:" 1 ctl lun attach "$iqn" 4 --wait 3s
unblock_udev
equals "the current map's link is printed once udev has caught up" "$(ctl lun attach "$iqn" 4 --wait 2min)" "$node"
settle

# A path event contains the map's name. When udev processes it, the name may belong to another device and
# the device number to another LUN.
own=dm-$(dmsetup info -c --noheadings -o minor "${node##*/}") # its partition has events and links, too
udevadm control --stop-exec-queue
dmsetup message "${node##*/}" 0 "fail_path $(dmsetup table "${node##*/}" | grep -o -m1 ' 8:[0-9]*' | head -n 1)"
check "lun detach succeeds" ctl lun detach "$iqn" 4
hold_at remove "$own"
equals "late events of a removed map create no link" "$(find /dev/mapper /dev/disk -lname "*/$own")" ""
unblock_udev

# ---- without a path ----

node=$(ctl lun attach "$iqn" 4)
settle
for k in 1 2; do fault black on $k; done
check "all paths of the map fail" wait_until 20 has_active "${node##*/}" 0
fails_with "lun detach without a path fails" flush-failed ctl lun detach "${node##*/}" --wait 1s
check "the failed detach keeps the map" test -b "$node"
ctl lun detach "${node##*/}" --force --wait 10s >"$work/out" 2>&1
check "lun detach --force without a path reports the failed flush" grep -q flush "$work/out"
equals "lun detach --force without a path removes the map" "$(maps)" 0
for k in 1 2; do fault black off $k; done
check "the sessions recover" wait_until 60 eval '[ "$(session_states)" = "LOGGED_IN LOGGED_IN" ]'
check "the LUN's disks are removed" wait_until 20 none_at 4

# ---- scan and removal through sysfs ----

for host in /sys/class/iscsi_host/host*; do
	echo "0 0 3" >"/sys/class/scsi_host/${host##*/}/scan"
done
check "a LUN scanned through sysfs gets a map" wait_map 2 20
settle
check "lun detach --map-only succeeds, as multipath -f would" ctl lun detach --map-only "$map"
for disk in $(disks_at 3); do
	echo 1 >"/sys/block/$disk/device/delete"
done
check "disks deleted through sysfs are removed" wait_until 5 none_at 3
ctl rescan "$iqn" >/dev/null
nap 1.5
check "a rescan does not restore the deleted disks" none_at 3

# ---- three LUNs concurrently ----

# Retries COMMAND until a daemon replies, as a volume driver would. Stores the output in $ctl_output.
retry_ctl() { # LUN COMMAND…
	local out=$work/v$1.out status
	shift
	while :; do
		"$@" >"$out" 2>&1
		status=$?
		read -r -d '' ctl_output <"$out"
		[[ $fault_mode = faults && $ctl_output =~ "cannot connect to pathd"|"pathd closed the connection"|"reply from pathd"|"cannot send the request" ]] ||
			return $status
		nap 0.5
	done
}
volume() { # LUN ROUND: on failure, $step names the failed step
	local node
	step=attach && retry_ctl "$1" ctl lun attach "$iqn" "$1" --wait 2min && node=$ctl_output &&
		step=mkfs && test -b "$node" && retry_ctl "$1" mkfs.ext4 -q -F -E nodiscard -O ^has_journal -N 16 "$node" 256k &&
		step=mount && retry_ctl "$1" mount -t ext4 "$node" "$work/m$1" &&
		step='write' && echo "round $2." >"$work/m$1/data" &&
		step=umount && retry_ctl "$1" umount "$work/m$1" &&
		step=detach && retry_ctl "$1" ctl lun detach "$iqn" "$1" --wait 2min &&
		step="a disk is left" && none_at "$1" &&
		step="the map is left" && ! grep -qs "eeee000$1" /sys/block/dm-*/dm/uuid &&
		step="the data is missing on the LUN" && grep -qF "round $2." "/tmp/v$1.img"
}
worker() { # LUN
	local round
	mkdir -p "$work/m$1"
	for ((round = $1; round <= rounds; round += 3)); do
		[ ! -s "$work/failed" ] || break
		[ $((round % 100)) != 0 ] || echo "# round $round after $((($(uptime_ms) - began) / 1000)) s"
		if volume "$1" $round; then
			echo "$round" >>"$work/done"
		else
			echo "round $round, LUN $1, at $EPOCHREALTIME: $step: ${ctl_output//$'\n'/ }" | tee -a "$work/pathd.log" >>"$work/failed"
		fi
	done
}
inject_fault() {
	local k=$((RANDOM % 2 + 1)) kind=$((RANDOM % 3))
	echo "fault $kind, path $k, at $EPOCHREALTIME" >>"$work/pathd.log"
	case $kind in
	0) fault reset on $k; cuts=$((cuts + 1)) ;;
	1) fault black on $k; nap $((RANDOM % 4 + 1)); fault black off $k; cuts=$((cuts + 1)) ;;
	2) kill_pathd; start_pathd; kills=$((kills + 1)) ;;
	esac
}
memory() { awk '/RssAnon/ { print $2 }' "/proc/$pathd_pid/status"; }
nodes_open() { find "/proc/$pathd_pid/fd" -lname '/dev/s[dg]*' -o -lname '/dev/dm-*' | wc -l; }

# Keep only the udev rules that create links or partitions, or that open the map.
for rule in /lib/udev/rules.d/*.rules; do
	[[ $rule =~ dm|kpartx|default|60-block ]] || echo "${rule##*/}"
done | (cd /etc/udev/rules.d && xargs touch)
udevadm control --reload
echo "# $rounds rounds, $fault_mode, seed $seed"
RANDOM=$seed
: >"$work/done"; : >"$work/failed"
memory=$(memory) began=$(uptime_ms)
workers=() kills=0 cuts=0
for lun in 1 2 3; do
	worker $lun &
	workers+=($!)
done
while [ "$fault_mode" = faults ] && kill -0 "${workers[@]}" 2>/dev/null; do
	nap $((RANDOM % 6 + 1)).$((RANDOM % 10))
	inject_fault
done
wait "${workers[@]}"
echo "# $(wc -l <"$work/done") rounds in $((($(uptime_ms) - began) / 1000)) s, $kills kills, $cuts path failures; memory $memory -> $(memory) KiB"
equals "no attach and detach round fails" "$(cat "$work/failed")" ""
settle
equals "no map is left" "$(maps)" 0
equals "no SCSI device is left" "$(ls /sys/class/scsi_device)" ""
equals "no udev link or database entry is left" "$(ls /dev/disk/by-{path,id,uuid} /dev/mapper /run/udev/data 2>/dev/null | grep -E 'iscsi|dm-|mpath|^b(8|25[34]):|^.{8}-.{4}-')" ""
equals "the daemon has no device open" "$(nodes_open)" 0
at_most "growth of the daemon's memory (KiB)" $(($(memory) - memory)) 1024
