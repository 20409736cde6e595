#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Attaches and detaches single LUNs, as volume drivers for containers and virtual machines do. A detached
# LUN must leave nothing behind and must not reappear.
# Usage: attach.sh [ROUNDS [harm|calm [SEED]]]
# ROUNDS is the number of additional attach and detach cycles, three of which run concurrently. With "harm",
# the daemon is killed and paths fail during these cycles, in an order that SEED determines.
. "$(dirname "$0")/../lib.sh" "$@"
rounds=${1:-50} manner=${2:-harm} seed=${3:-${PATHD_TEST_SEED:-1}}
units=4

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
for unit in $(seq 0 $units); do
	lio_disk "v$unit" 24
	echo "eeee000$unit" >"$lio/core/fileio_0/v$unit/wwn/vpd_unit_serial"
	disks+=("v$unit")
done
echo 1 >"$lio/core/fileio_0/v4/attrib/emulate_write_cache"
lio_target "$iqn" 2 "${disks[@]}"
start_pathd
check "log in, for wanted units only" log_in 2 --scan wanted
nap 1
equals "no disk is there" "$(disks_of)" ""

# ---- querying LUNs without attaching them ----

session=$(ctl session list --names | head -1)
no_disks() { [ -z "$(disks_of)" ]; }
equals "the LUNs of a session without disks" "$(ctl scsi "$session:0" luns | xargs)" "$(seq 0 $units | xargs)"
equals "the size of a unit without a disk" "$(ctl scsi "$session:4" capacity)" "49152 blocks of 512 bytes"
refused "what it is" "LIO-ORG" 0 ctl scsi "$session:4" inquiry
refused "a LUN that is none" "no unit is there" 1 ctl scsi "$session:99" inquiry
ctl rescan "$iqn" >/dev/null
check "no disk stays of that" wait_until 60 no_disks
equals "and no map is made" "$(maps)" 0

# ---- a single LUN ----

node=$(ctl unit attach "$iqn" 4 --paths 2 --within 20s) || not_ok "attach" "$(tail -1 "$work/pathd.log")"
check "attach prints what is to be opened" test -b "$node"
equals "attach makes no other disk" "$(disks_of | wc -w)" 2
check "a partition" partition "$node"
check "detach" ctl unit detach "${node##*/}"
equals "attach again: the same name" "$(ctl unit attach "$iqn" 4)" "$node"
check "the partition has a map of its own" wait_until 20 test -b "$node-part1"
mkdir -p "$work/mount"
check "it is used" eval 'mkfs.ext4 -q "$node-part1" && mount "$node-part1" "$work/mount"'
fails_with "a unit in use is refused, and who uses it is named" "busy:$work/mount" ctl unit detach "${node##*/}"
check "it is as it was" touch "$work/mount/file"
umount "$work/mount"
check "detach" ctl unit detach "${node##*/}"
equals "its map and partition are gone" "$(maps)" 0
check "so are its disks" none_at 4
check "a scan brings nothing back" ctl rescan "$iqn"
nap 1
equals "no disk is there" "$(disks_of)" ""

# ---- a LUN that appears later ----

lacks_unit() { has_cause no-unit "LUN 9" ctl unit attach "$iqn" 9 --within 2s; }
check "a LUN without a unit is called so" wait_until 20 lacks_unit
ctl unit attach "$iqn" 9 --within 2m >"$work/out" 2>&1 &
waiting=$!
check "an attach waits for its LUN" wait_until 20 eval 'ctl path list --json | grep -q "\"lun\": *9"'
for k in 1 2; do lio_lun $k 9 v0; done
check "and gets the unit when the storage shows it" wait $waiting
check "detach" ctl unit detach "$iqn" 9

# Unlike other targets, LIO does not use flat space addressing for LUNs above 255.
for k in 1 2; do lio_lun $k 300 v0; done
node=$(ctl unit attach "$iqn" 300 --paths 2 --within 2m) || not_ok "attach above 255" "$(tail -1 "$work/pathd.log")"
check "it has the only disks" wait_until 60 eval '[ "$(disks_of | wc -w)" = 2 ] && [ -n "$(disks_at 300)" ]'
settle
check "logout" ctl logout "$iqn"
check "its disks are gone" wait_until 60 none_at 300
check "log in" log_in 2 --scan wanted
check "a unit above 255 that is wanted comes with its sessions" wait_until 60 has_active "${node##*/}" 2
check "detach" ctl unit detach "$iqn" 300
check "no disk is left" wait_until 60 no_disks

# For a removed device, udev deletes the database entry and then the links. Simulate the state in between.
node=$(ctl unit attach "$iqn" 4)
settle
entry=/run/udev/data/b$(dmsetup info -c --noheadings -o major,minor "${node##*/}")
udevadm control --stop-exec-queue
check "detach" ctl unit detach "$iqn" 4
rm "$entry"
refused "a link that udev is about to remove is not printed" "pathctl:" 1 ctl unit attach "$iqn" 4 --within 3s
udevadm control --start-exec-queue
check "detach" ctl unit detach "$iqn" 4
settle

# The same must hold for a restarted daemon, which does not know when the map was created.
node=$(ctl unit attach "$iqn" 4)
settle
udevadm control --stop-exec-queue
check "detach" ctl unit detach "$iqn" 4
ctl unit attach "$iqn" 4 --within 2m >"$work/out" 2>&1 &
check "the map is made anew" wait_until 60 has_active "${node##*/}" 2
kill_pathd
wait $!
start_pathd
check "and taken over" wait_until 60 has_usable "${node##*/}" 2
refused "the link of the map before is not printed" "pathctl:" 1 ctl unit attach "$iqn" 4 --within 3s
check "the hint is udev, not the network" \
	wait_until 10 has_cause no-device '' ctl unit attach "$iqn" 4 --within 1s
udevadm control --start-exec-queue
equals "its own is" "$(ctl unit attach "$iqn" 4 --within 2m)" "$node"
check "detach" ctl unit detach "$iqn" 4
settle

# Lets udev process the queued events of a removed device, and blocks it at the first event with ACTION.
hold_at() { # ACTION [DEVICE]
	echo "KERNEL==\"${2:-dm-*}\", ACTION==\"$1\", PROGRAM=\"/usr/bin/flock $work/gate /bin/true\"" >/etc/udev/rules.d/01-gate.rules
	exec {gate}>"$work/gate"
	flock "$gate"
	udevadm control --reload --start-exec-queue
	check "udev has come to the event $1" wait_until 60 grep -q -- '-> FLOCK' /proc/locks
}
go_on() {
	flock -u "$gate"
	exec {gate}>&-
	rm /etc/udev/rules.d/01-gate.rules
	udevadm control --reload
	settle
}

# A map is so short-lived that udev processes its events after the next map is created. From those events
# udev creates the next map's link before it writes its database, and then removes the link again.
udevadm control --stop-exec-queue
for step in first second; do
	ctl unit attach "$iqn" 4 --within 2m >"$work/out" 2>&1 &
	check "the $step map is made" wait_until 60 has_active "${node##*/}" 2
	[ $step = second ] || check "detach" ctl unit detach "$iqn" 4
done
hold_at change
ln -s "../dm-$(dmsetup info -c --noheadings -o minor "${node##*/}")" "$node"
refused "a link from the events of an earlier map is not printed" "pathctl:" 1 ctl unit attach "$iqn" 4 --within 3s
go_on
equals "its own is" "$(ctl unit attach "$iqn" 4 --within 2m)" "$node"
settle

# A path event contains the map's name. When udev processes it, the name may belong to another device and
# the device number to another LUN.
own=dm-$(dmsetup info -c --noheadings -o minor "${node##*/}") # its partition has events and links, too
udevadm control --stop-exec-queue
dmsetup message "${node##*/}" 0 "fail_path $(dmsetup table "${node##*/}" | grep -o -m1 ' 8:[0-9]*' | head -n 1)"
check "detach" ctl unit detach "$iqn" 4
hold_at remove "$own"
equals "late events of a map that has ended claim no name" "$(find /dev/mapper /dev/disk -lname "*/$own")" ""
go_on

# ---- without a path ----

node=$(ctl unit attach "$iqn" 4)
settle
for k in 1 2; do fault black on $k; done
check "its paths are lost" wait_until 20 has_active "${node##*/}" 0
ctl unit detach "${node##*/}" --within 10s >"$work/out" 2>&1
check "and says what was not flushed" grep -q flush "$work/out"
equals "its map is gone" "$(maps)" 0
for k in 1 2; do fault black off $k; done
check "the sessions are back" wait_until 60 eval '[ "$(session_states)" = "LOGGED_IN LOGGED_IN" ]'
check "its disks are gone" wait_until 20 none_at 4

# ---- scan and removal through sysfs ----

for host in /sys/class/iscsi_host/host*; do
	echo "0 0 3" >"/sys/class/scsi_host/${host##*/}/scan"
done
check "a disk that the kernel was asked for gets a map" wait_map 2 20
settle
check "removed as by multipath -f" ctl map remove "$map"
for disk in $(disks_at 3); do
	echo 1 >"/sys/block/$disk/device/delete"
done
check "its deleted disks are gone" wait_until 5 none_at 3
ctl rescan "$iqn" >/dev/null
nap 1.5
check "and stay away" none_at 3

# ---- three LUNs concurrently ----

# Retries COMMAND until a daemon replies, as a volume driver would. Stores the output in $said.
again() { # LUN COMMAND…
	local out=$work/v$1.out status
	shift
	while :; do
		"$@" >"$out" 2>&1
		status=$?
		read -r -d '' said <"$out"
		[[ $manner = harm && $said =~ "cannot reach pathd"|"pathd closed the connection"|"pathd's answer"|"cannot ask pathd" ]] ||
			return $status
		nap 0.5
	done
}
volume() { # LUN ROUND: on failure, $step names the failed step
	local node
	step=attach && again "$1" ctl unit attach "$iqn" "$1" --within 2m && node=$said &&
		step=mkfs && test -b "$node" && again "$1" mkfs.ext4 -q -F -E nodiscard -O ^has_journal -N 16 "$node" 256k &&
		step=mount && again "$1" mount -t ext4 "$node" "$work/m$1" &&
		step=write && echo "round $2." >"$work/m$1/data" &&
		step=umount && again "$1" umount "$work/m$1" &&
		step=detach && again "$1" ctl unit detach "$iqn" "$1" --within 2m &&
		step="a disk is left" && none_at "$1" &&
		step="the map is left" && ! grep -qs "eeee000$1" /sys/block/dm-*/dm/uuid &&
		step="the unit lacks the data" && grep -qF "round $2." "/tmp/v$1.img"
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
			echo "round $round, LUN $1, at $EPOCHREALTIME: $step: ${said//$'\n'/ }" | tee -a "$work/pathd.log" >>"$work/failed"
		fi
	done
}
do_harm() {
	local k=$((RANDOM % 2 + 1)) kind=$((RANDOM % 3))
	echo "harm $kind, path $k, at $EPOCHREALTIME" >>"$work/pathd.log"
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
echo "# $rounds rounds, $manner, seed $seed"
RANDOM=$seed
: >"$work/done"; : >"$work/failed"
memory=$(memory) began=$(uptime_ms)
workers=() kills=0 cuts=0
for lun in 1 2 3; do
	worker $lun &
	workers+=($!)
done
while [ "$manner" = harm ] && kill -0 "${workers[@]}" 2>/dev/null; do
	nap $((RANDOM % 6 + 1)).$((RANDOM % 10))
	do_harm
done
wait "${workers[@]}"
echo "# $(wc -l <"$work/done") rounds in $((($(uptime_ms) - began) / 1000)) s, $kills kills, $cuts cuts; memory $memory -> $(memory) KiB"
equals "rounds that failed" "$(cat "$work/failed")" ""
settle
equals "no map is left" "$(maps)" 0
equals "no SCSI device is left" "$(ls /sys/class/scsi_device)" ""
equals "nor does udev know one" "$(ls /dev/disk/by-{path,id,uuid} /dev/mapper /run/udev/data 2>/dev/null | grep -E 'iscsi|dm-|mpath|^b(8|25[34]):|^.{8}-.{4}-')" ""
equals "the daemon has none open" "$(nodes_open)" 0
at_most "its memory has not grown (KiB)" $(($(memory) - memory)) 1024
