#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Attaches, grows and detaches one of several LUNs over two portals, through iscsiadm and sysfs as os-brick
# does. tests/scenarios/iscsiadm.sh covers everything that needs no disk.
. "$(dirname "$0")/../lib.sh" "$@"

network 2
start_udev
lio_disk other 16
lio_disk wanted 32 loop
lio_target "$iqn" 2 other wanted # LUN 0, LUN 1
start_pathd
adm() { env -i PATH="$PATH" "$scenario_build/tools/iscsiadm" "$@"; }

# ---- attach ----

for k in 1 2; do
	portal=10.0.$k.2:3260
	check "a node record is created for portal $k" adm -m node -T "$iqn" -p "$portal" -o new
	check "manual scanning is set for portal $k" adm -m node -T "$iqn" -p "$portal" -o update -n node.session.scan -v manual
	check "a timeout and the default digest are set for portal $k" adm -m node -T "$iqn" -p "$portal" -o update \
		-n node.session.err_timeo.abort_timeout -v 40 -n 'node.conn[0].iscsi.DataDigest' -v None
	begun=$(uptime_ms)
	check "login at portal $k succeeds" adm -m node -T "$iqn" -p "$portal" --login
	# csi-lib-iscsi kills iscsiadm after 3 s.
	at_most "login time at portal $k (ms)" $(($(uptime_ms) - begun)) 3000
done
adm -m session >"$work/sessions"
equals "iscsiadm lists two sessions" "$(grep -c "^tcp: .* $iqn (non-flash)$" "$work/sessions")" 2
equals "no LUN is scanned at login" "$(echo /sys/class/scsi_disk/*)" '/sys/class/scsi_disk/*'
disks=()
for sid in $(sed -nE 's/^tcp: \[([0-9]+)\].*/\1/p' "$work/sessions"); do
	host=$(readlink -e "/sys/class/iscsi_session/session$sid/device/..")
	host=${host##*/host}
	equals "session ID $sid matches sysfs" "$(cat "/sys/class/iscsi_session/session$sid/targetname")" "$iqn"
	echo "0 0 1" >"/sys/class/scsi_host/host$host/scan"
	check "a scan through sysfs creates the disk" wait_until 10 eval 'compgen -G "/sys/class/scsi_disk/$host:0:0:1/device/block/sd*"'
	disk=$(echo "/sys/class/scsi_disk/$host:0:0:1/device/block/"sd*)
	disks+=("${disk##*/}")
done
check "a map with two paths is created" wait_map 2 20
for disk in "${disks[@]}"; do
	equals "the holder of $disk is the map" "$(cat "/sys/block/$disk/holders/"*/dm/name)" "$map"
done
check "the by-path link is created" wait_until 10 \
	test -e "/dev/disk/by-path/ip-10.0.1.2:3260-iscsi-$iqn-lun-1"
equals "no other LUN gets a map" "$(dmsetup ls --target multipath | grep -c '(')" 1
adm -m session -P 3 >"$work/tree"
equals "iscsiadm -m session -P 3 lists the disks" "$(sed -nE 's/^\t\t\tAttached scsi disk (sd[a-z]+)\t\tState: running$/\1/p' "$work/tree" | sort | paste -sd' ')" \
	"$(printf '%s\n' "${disks[@]}" | sort | paste -sd' ')"
equals "the sessions have the settings of their records" "$(grep -cE 'Abort Timeout: 40$|DataDigest: None$' "$work/tree")" 4
check "a write to the map succeeds" dd if=/dev/urandom of="/dev/mapper/$map" bs=64k count=16 oflag=direct

# ---- the daemon restarts ----

adm -m session -P 3 >"$work/tree"
end_pathd
equals "the sessions are listed while pathd is stopped" "$(adm -m session)" "$(<"$work/sessions")"
equals "-P 3 prints the same while pathd is stopped" "$(adm -m session -P 3)" "$(<"$work/tree")"
until [ -e "$work/restarted" ]; do adm -m session | wc -l; done >"$work/counts" &
poller=$!
start_pathd
check "pathd adopts the map" wait_until 20 ctl wait "$map"
touch "$work/restarted"
wait $poller
equals "both sessions are listed throughout the start" "$(sort -u "$work/counts")" 2

# ---- grow ----

lio_resize wanted 48
for disk in "${disks[@]}"; do
	echo 1 >"/sys/block/$disk/device/rescan"
done
check "multipath -r reloads the map" wait_until 10 "$scenario_build/tools/multipath" -r "/dev/mapper/$map"
equals "the map has the new size" "$(blockdev --getsize64 "/dev/mapper/$map")" $((48 << 20))

# ---- detach ----

settle
for disk in "${disks[@]}"; do
	echo 1 >"/sys/block/$disk/device/delete"
done
check "the map is removed when its disks are deleted" wait_until 20 eval '! dmsetup info "$map"'
nap 1
equals "the deleted disks do not reappear" "$(echo /sys/class/scsi_disk/*)" '/sys/class/scsi_disk/*'
check "a session rescan succeeds" adm -m session -R
check "the rescan adds all LUNs, as in open-iscsi" wait_until 20 eval '[ "$(ls /sys/class/scsi_disk | wc -l)" -gt 2 ]'
settle
check "logout succeeds" adm -m node -T "$iqn" --logout
check "no session is left" wait_until 10 eval '[ "$(echo /sys/class/iscsi_session/*)" = "/sys/class/iscsi_session/*" ]'
check "the node records are deleted" adm -m node -T "$iqn" -o delete
equals "no node record file is left" "$(find /etc/iscsi/nodes /etc/iscsi/static -type f -o -type l 2>/dev/null)" ""
