#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Attaches, grows and detaches a volume as Trident, csi-lib-iscsi, Proxmox VE and libvirt do: the same
# commands in the same order, and the same checks of the output, sysfs and /dev. If the platform checks only
# once, this test does not retry either. drivers.sh covers os-brick and LXD.
. "$(dirname "$0")/../lib.sh" "$@"
needs "$scenario_build/tools/iscsiadm" lsblk pgrep

mkdir "$work/bin"
ln -s "$scenario_build"/tools/{iscsiadm,multipath,multipathd} "$work/bin"
PATH=$work/bin:$PATH:/lib/udev
network 2
start_udev
lio_disk first 16
lio_disk volume 16 loop
lio_disk late 16
lio_target "$iqn" 2 first volume # LUN 0, LUN 1
portals=(10.0.1.2:3260 10.0.2.2:3260)
size_mib=16 disks=() dm='' wwid='' volume='' sids=()
start_pathd - <<CONF
[map]
name-prefix =
CONF
spawn multipathd.log multipathd -d -s
check "multipathd runs" wait_until 20 multipathd show daemon

# exits STATUS COMMAND…: checks the exit status and stores the output in $out. A successful command must not
# write to standard error, because some platforms parse that as output.
exits() {
	local wanted=$1 status errors
	shift
	"$@" >"$work/out" 2>"$work/errors"
	status=$?
	out=$(<"$work/out") errors=$(<"$work/errors")
	[[ $status != "$wanted" || ($status = 0 && -n $errors) ]] || return 0
	echo "$*: exit status $status: $errors"
	return 1
}
adm() { exits 0 iscsiadm "$@"; }
has_line() { # PATTERN: matches a line of $out and sets BASH_REMATCH
	local line
	while IFS= read -r line; do
		[[ $line =~ $1 ]] && return
	done <<<"$out"
	echo "no line matches $1 in: $out"
	return 1
}
is() { [ "$2" = "$3" ] || { echo "$1: found '$2', expected '$3'"; return 1; }; } # WHAT FOUND WANTED
# Find the disks of a LUN on all sessions ($disks) and their holder ($dm).
find_disks() { # LUN COUNT
	local disk
	disks=()
	for disk in /sys/class/iscsi_session/session*/device/target*/*:0:0:"$1"/block/*; do
		[ ! -e "$disk" ] || disks+=("${disk##*/}")
	done
	is "number of disks of LUN $1" "${#disks[@]}" "$2"
}
find_holder() {
	local disk holder
	dm=''
	for disk in "${disks[@]}"; do
		holder=("/sys/block/$disk/holders/"*)
		# shellcheck disable=SC2128 # the first holder
		[ -e "$holder" ] && is "the holder of $disk" "${holder##*/}" "${dm:=${holder##*/}}" || return
	done
}
grow() { lio_resize volume $((size_mib += 8)); }
has_size() { # DEVICE…
	local device
	for device in "$@"; do
		is "sectors of $device" "$(<"/sys/block/$device/size")" $((size_mib << 11)) || return
	done
}
rescan_disks() {
	local disk
	for disk in "${disks[@]}"; do
		echo 1 >"/sys/block/$disk/device/rescan" || return
	done
}
keeps_data() { # DEVICE: verifies data in its last block
	local block=$((size_mib * 256 - 1))
	echo "$EPOCHREALTIME" >"$work/stamp"
	dd if="$work/stamp" of="$1" bs=4k seek=$block conv=sync,nocreat oflag=direct status=none &&
		read -r -N 17 out < <(dd if=/tmp/volume.img bs=4k skip=$block count=1 status=none) &&
		is "wrong data: the last block on the target" "$out" "$(<"$work/stamp")"
}
is_empty() { ! compgen -G '/sys/class/iscsi_session/*' && ! compgen -G '/sys/block/dm-*'; }

# ---- Trident: scans for a single LUN and requires a map ----

trident_preflight() {
	adm -V && exits 0 pgrep multipathd && [[ $out =~ ^[0-9]+$ ]] &&
		exits 0 multipathd show daemon && has_line 'pid [0-9]+ (running|idle)' &&
		exits 0 multipathd show config &&
		has_line '^[[:blank:]]*find_multipaths[[:blank:]]*"?(no|off|strict|greedy)"?[[:blank:]]*$' &&
		exits 21 iscsiadm -m session && exits 21 iscsiadm -m node
}
trident_login() { # PORTAL
	local node=(-m node -T "$iqn" -p "$1")
	adm -m node && has_line "^$1,-?[0-9]+[[:space:]]+$iqn\$" &&
		adm "${node[@]}" -o update -n node.session.scan -v manual &&
		adm "${node[@]}" -o update -n node.session.timeo.replacement_timeout -v 5 &&
		adm "${node[@]}" --op=update --name 'node.conn[0].timeo.login_timeout' --value=10 &&
		adm "${node[@]}" --op=update --name node.session.initial_login_retry_max --value=1 &&
		adm "${node[@]}" --login && adm -m session && has_line "^tcp: \[([0-9]+)\] $1,[0-9]+ $iqn " &&
		is "session state" "$(<"/sys/class/iscsi_session/session${BASH_REMATCH[1]}/state")" LOGGED_IN
}
trident_connect() {
	adm -m discoverydb -t st -p "${portals[0]}" -I default -D &&
		has_line "^${portals[0]},-?[0-9]+[[:space:]]+$iqn\$" &&
		trident_login "${portals[0]}" && trident_login "${portals[1]}"
}
trident_attach() {
	local host
	for host in /sys/class/iscsi_host/host*; do
		is "target name" "$(cat "$host"/device/session*/iscsi_session/session*/targetname)" "$iqn" &&
			echo "0 0 1" >"/sys/class/scsi_host/${host##*/}/scan" || return
	done
	wait_until 20 find_disks 1 2 && grep -qa serial-volume "/sys/block/${disks[0]}/device/vpd_pg80" &&
		wait_until 20 find_holder && wwid=$(scsi_id -g -u "/dev/${disks[0]}") &&
		is "map UUID" "$(<"/sys/block/$dm/dm/uuid")" "mpath-$wwid" && wait_until 10 has_size "$dm"
}
# Trident reads the credentials of all sessions and fails if one of these files is unreadable.
trident_heal() {
	cat /sys/class/iscsi_session/session*/{username,password}{,_in} >/dev/null &&
		adm -m node -T "$iqn" --portal "${portals[1]}" -u && trident_login "${portals[1]}" && trident_attach
}
trident_grow() {
	grow && rescan_disks && has_size "${disks[@]}" &&
		exits 0 multipathd "-kresize map $(<"/sys/block/$dm/dm/name")" && has_size "$dm"
}
trident_detach() {
	local disk
	exits 0 multipath -C "/dev/$dm" && blockdev --flushbufs "/dev/$dm" && exits 0 multipath -f "/dev/$dm" || return
	for disk in "${disks[@]}"; do
		blockdev --flushbufs "/dev/$disk" && echo 1 >"/sys/block/$disk/device/delete" || return
	done
	wait_until 5 test ! -e "/dev/${disks[0]}" -a ! -e "/dev/${disks[1]}" &&
		out=$(multipath -f "/dev/$dm" 2>&1; echo "status $?") && has_line "'/dev/$dm' is not a valid argument|^status 0"
}
# Trident does not log out while the target's sysfs directory contains any entry.
trident_logout() {
	! compgen -G '/sys/class/iscsi_host/host*/device/session*/target*:0:0/*' &&
		adm -m node -T "$iqn" --portal "${portals[0]}" -u && adm -m node -T "$iqn" --portal "${portals[1]}" -u
}

check "Trident: the host passes the prerequisite checks" trident_preflight
check "Trident: logins succeed" trident_connect
check "Trident: a volume is attached" trident_attach
exec {user}<"/dev/$dm"
check "Trident: a session is recreated while its volume is in use" trident_heal
check "Trident: the volume is resized" trident_grow
check "Trident: a write to the last block reaches the target" keeps_data "/dev/$dm"
exec {user}<&-
check "Trident: the volume is detached" trident_detach
check "Trident: logouts succeed" trident_logout
check "Trident: no session or map is left" wait_until 10 is_empty
adm -m node -T "$iqn" -o delete

# ---- csi-lib-iscsi: uses CHAP and all LUNs; keeps its sessions after a detach ----

by_path() { echo "/dev/disk/by-path/ip-$1-iscsi-$iqn-lun-$2"; } # PORTAL LUN
csi_login() { # PORTAL
	local source=(-m discoverydb -t sendtargets -p "$1" -I default) node=(-m node -T "$iqn" -p "$1")
	exits 21 iscsiadm -m node -T "$iqn" -p "${1%:*}" -R &&
		adm "${source[@]}" -o new && adm "${source[@]}" --discover && adm "${node[@]}" -I default -o new &&
		adm "${node[@]}" -o update -n node.session.auth.authmethod -v CHAP -n node.session.auth.username -v alice \
			-n node.session.auth.password -v one-way-secret &&
		adm "${node[@]}" -l && wait_until 10 test -e "$(by_path "$1" 1)"
}
csi_connect() {
	adm -m iface -o show -I default && has_line '^iface.transport_name = tcp$' &&
		csi_login "${portals[0]}" && csi_login "${portals[1]}"
}
csi_reconnect() {
	local portal begun=$SECONDS
	for portal in "${portals[@]}"; do
		adm -m node -T "$iqn" -p "${portal%:*}" -R || return
	done
	((SECONDS - begun < 10)) || wait_until 20 csi_is_consistent # a rescan waits at most 10 s
	find_disks 1 2 && find_holder || { echo "no map has both disks after the rescan"; return 1; }
	for portal in "${portals[@]}"; do
		adm -m session && has_line "^tcp: [^ ]+ $portal,[0-9]+ $iqn " &&
			wait_until 10 test -e "$(by_path "$portal" 1)" || return
	done
}
# Checks that both disks belong to the same map, that its name is the WWID that scsi_id reports for all
# three devices, and that their sizes are equal.
csi_is_consistent() {
	local disk size=${size_mib}M
	find_disks 1 2 && find_holder && exits 0 lsblk -rn -o NAME,KNAME,PKNAME,HCTL,TYPE,TRAN,SIZE \
		"$(by_path "${portals[0]}" 1)" "$(by_path "${portals[1]}" 1)" || return
	for disk in "${disks[@]}"; do
		has_line "^$disk $disk  [0-9]+:0:0:1 disk iscsi $size\$" && has_line "^$wwid $dm $disk  mpath  $size\$" &&
			is "the WWID of $disk" "$(scsi_id -g -u "/dev/$disk")" "$wwid" || return
	done
	is "the WWID of the map" "$(scsi_id -g -u "/dev/mapper/$wwid")" "$wwid"
}
# A login waits at most 1.5 s for maps. The kubelet then retries with a rescan, which does wait.
csi_attach() { csi_connect && { csi_is_consistent || csi_attach_again; }; }
csi_attach_again() { csi_reconnect && csi_is_consistent; }
csi_grow() { grow && rescan_disks && exits 0 multipathd resize map "$wwid" && csi_is_consistent; }
csi_detach() {
	local disk
	exits 0 multipath -f "/dev/mapper/$wwid" || return
	for disk in "${disks[@]}"; do
		blockdev --flushbufs "/dev/$disk" && echo offline >"/sys/block/$disk/device/state" &&
			echo 1 >"/sys/block/$disk/device/delete" || return
	done
	wait_until 10 test ! -e "/dev/mapper/$wwid" && find_disks 1 0
}
csi_disconnect() {
	adm -m node -T "$iqn" -p "${portals[0]%:*}" -u && adm -m node -T "$iqn" -p "${portals[1]%:*}" -u &&
		adm -m node -T "$iqn" -o delete
}

lio_chap 1 alice one-way-secret
lio_chap 2 alice one-way-secret
check "csi-lib-iscsi: a volume is attached" csi_attach
check "csi-lib-iscsi: the volume is resized" csi_grow
check "csi-lib-iscsi: a write to the last block reaches the target" keeps_data "/dev/mapper/$wwid"
check "csi-lib-iscsi: the volume is detached" csi_detach
nap 2
check "csi-lib-iscsi: the deleted disks do not reappear" find_disks 1 0
check "csi-lib-iscsi: the volume is attached again on the existing sessions" csi_attach_again
check "csi-lib-iscsi: the volume is detached again" csi_detach
check "csi-lib-iscsi: logouts succeed" csi_disconnect
check "csi-lib-iscsi: no session or map is left" wait_until 10 is_empty
lio_set 1 attrib/authentication 0
lio_set 2 attrib/authentication 0

# ---- Proxmox VE: uses the whole target; every 10 s it logs in if a session is missing, or rescans ----

pve_sessions() { # sets $sids
	local portal
	sids=()
	adm --mode session || return
	for portal in "${portals[@]}"; do
		has_line "^[^ ]+: +\[([^ ]+)\] +$portal,[^ ]+ +$iqn +[^ ]+ *\$" && sids+=("${BASH_REMATCH[1]}") || return
	done
}
pve_login() { # STATUS: the expected exit status of the login
	adm --mode discovery --type sendtargets --portal "${portals[0]}" && has_line "^${portals[1]},[^ ]+ +$iqn *\$" &&
		adm --mode node --targetname "$iqn" --op update --name node.session.initial_login_retry_max --value 0 &&
		exits "$1" iscsiadm --mode node --targetname "$iqn" --login && pve_sessions
}
pve_rescan() {
	adm --mode node && has_line "^${portals[1]},[^ ]+ +$iqn *\$" && pve_sessions &&
		adm --mode session --sid "${sids[0]}" --rescan && adm --mode session --sid "${sids[1]}" --rescan
}
# Virtual machine configurations refer to a volume by the last by-id link to its holder.
pve_has_volume() { # LUN
	local link
	volume=''
	find_disks "$1" 2 && find_holder || return
	for link in /dev/disk/by-id/{dm-uuid-mpath,scsi}-*; do
		[ ! "$link" -ef "/dev/$dm" ] || volume=${link##*/}
	done
	is "volume link" "$volume" "scsi-$(<"/sys/block/$dm/dm/name")"
}
pve_activate() {
	wait_until 20 pve_has_volume 1 && has_size "$dm" &&
		exits 0 udevadm info --query=path "/dev/$dm" && has_line "^/devices/virtual/block/$dm\$" &&
		exits 0 udevadm info --query=path "/dev/${disks[0]}" && has_line '/host[0-9]+/session([0-9]+)/target[0-9]+:0:0' &&
		is "target name of the session" "$(<"/sys/class/iscsi_session/session${BASH_REMATCH[1]}/targetname")" "$iqn"
}
pve_grow() { grow && pve_rescan && wait_until 20 has_size "${disks[@]}" "$dm"; }
pve_add() { lio_lun 1 2 late && lio_lun 2 2 late && pve_rescan && wait_until 20 pve_has_volume 2; }
pve_reconnect() { adm --mode session --sid "${sids[1]}" --logout && pve_login 15 && pve_activate; }

refused "Proxmox: iscsiadm reports no active sessions initially" ': No active sessions.$' 21 iscsiadm --mode session
check "Proxmox: logins succeed" pve_login 0
check "Proxmox: a volume is activated" pve_activate
exec {user}<"/dev/disk/by-id/$volume"
check "Proxmox: a login recreates a missing session while the other exists" pve_reconnect
check "Proxmox: the volume is resized" pve_grow
check "Proxmox: a write to the last block reaches the target" keeps_data "/dev/disk/by-id/$volume"
exec {user}<&-
check "Proxmox: a new LUN appears as a volume" pve_add
check "Proxmox: logouts succeed" adm --mode node --targetname "$iqn" --logout
check "Proxmox: no session or map is left" wait_until 10 is_empty
adm -m node -T "$iqn" -o delete
lio_no_lun 1 2
lio_no_lun 2 2

# ---- libvirt: a pool is one portal, assumed to have tag 1; its volumes are the SCSI disks ----

pool=(--mode node --portal "${portals[1]},1" --targetname "$iqn")
libvirt_find() {
	adm --mode discovery --type sendtargets --portal "${portals[1]},1" --op nonpersistent &&
		has_line "^ *[^ ]+ +$iqn *\$" && exits 21 iscsiadm --mode node
}
libvirt_start() { exits 21 iscsiadm --mode session && adm "${pool[@]}" --op new && adm "${pool[@]}" --login; }
# libvirt lists only the disks that exist after the rescan and udev settle, until the next pool refresh.
libvirt_refresh() {
	adm --mode session && has_line "^tcp: +\[([^ ]+)\] +[^ ]+ +$iqn( .*)?\$" &&
		adm --mode session -r "${BASH_REMATCH[1]}" -R && settle && find_disks 0 1 && find_disks 1 1 &&
		test "$(by_path "${portals[1]}" 1)" -ef "/dev/${disks[0]}" && has_size "${disks[0]}" &&
		is "volume key" "$(scsi_id --replace-whitespace --whitelisted --device "/dev/${disks[0]}")" "$wwid"
}
libvirt_grow() { grow && libvirt_refresh; }

check "libvirt: discovery finds the pool source and creates no node record" libvirt_find
check "libvirt: a pool is started" libvirt_start
check "libvirt: a pool refresh finds the volumes" libvirt_refresh
check "libvirt: the volume is resized" libvirt_grow
check "libvirt: a write to the last block reaches the target" keeps_data "$(by_path "${portals[1]}" 1)"
check "libvirt: the pool is stopped" adm "${pool[@]}" --logout
check "libvirt: no session or map is left" wait_until 10 is_empty

# A pool with <initiator>, on a target that accepts only this initiator name.
initiator=iqn.2026-01.org.example:pool
iface=(--interface libvirt-iface-0a1b2c3d)
libvirt_start_named() {
	adm "${pool[@]}" --op new && adm --mode iface "${iface[@]}" --op new &&
		adm --mode iface "${iface[@]}" --op update --name iface.initiatorname --value "$initiator" &&
		adm --mode iface && has_line "^${iface[1]} .*,$initiator\$" &&
		adm --mode discovery --type sendtargets --portal "${portals[1]},1" "${iface[@]}" &&
		adm "${pool[@]}" --login "${iface[@]}"
}
for k in 1 2; do
	lio_set $k attrib/generate_node_acls 0
	for lun in 0 1; do
		directory=$(lio_tpg $k)/acls/$initiator/lun_$lun
		mkdir -p "$directory" && ln -s "$(lio_tpg $k)/lun/lun_$lun" "$directory/lun"
	done
done
check "libvirt: a pool with a separate initiator name is started" libvirt_start_named
check "libvirt: a refresh of the second pool finds the volumes" libvirt_refresh
equals "libvirt: the session uses the pool's initiator name" "$(cat /sys/class/iscsi_session/session*/initiatorname)" "$initiator"
check "libvirt: the second pool is stopped" adm "${pool[@]}" --logout "${iface[@]}"
check "libvirt: no session or map of the second pool is left" wait_until 10 is_empty
