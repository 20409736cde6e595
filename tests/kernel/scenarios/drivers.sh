#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Attaches and detaches volumes through pathd's iscsiadm, multipath and multipathd front ends, as two
# storage drivers do: os-brick (OpenStack), which attaches single LUNs, and LXD, which attaches all LUNs.
. "$(dirname "$0")/../lib.sh" "$@"
needs "$scenario_build/tools/iscsiadm"

mkdir "$work/bin"
ln -s "$scenario_build"/tools/{iscsiadm,multipath,multipathd} "$work/bin"
PATH=$work/bin:$PATH
network 2
start_udev
mkdir -p "$pathd_state"
lio_disk one 16
lio_disk two 16
lio_target "$iqn" 2 one two
start_pathd - <<CONF
[map]
name-prefix =
CONF
spawn multipathd.log multipathd -d -s
check "multipathd runs" wait_until 20 multipathd show daemon

each_portal() { # COMMAND…: runs it with -p for each portal
	local k
	for k in 1 2; do
		"$@" -p "10.0.$k.2:3260" || return
	done
}
is_listed() { multipathd show paths raw format "%d" | grep -qx "$1"; }

# ---- os-brick ----

connect() {
	each_portal iscsiadm -m node -T "$iqn" -o new &&
		each_portal iscsiadm -m node -T "$iqn" --op update -n node.session.scan -v manual &&
		each_portal iscsiadm -m node -T "$iqn" --login &&
		each_portal iscsiadm -m node -T "$iqn" --op update -n node.startup -v automatic
}
hosts() { # prints the SCSI host numbers of the sessions
	local session
	for session in $(iscsiadm -m session | sed -nE 's/^tcp: \[([0-9]+)\].*/\1/p'); do
		session=$(readlink -e "/sys/class/iscsi_session/session$session/device/..")
		echo "${session##*/host}"
	done
}
# Scans for a LUN and waits until its map holds the disks. Sets $disks and $wwid.
attach() { # LUN
	local host
	disks=()
	for host in $(hosts); do
		echo "0 0 $1" >"/sys/class/scsi_host/host$host/scan"
		wait_until 10 test -e "/sys/class/scsi_disk/$host:0:0:$1" || return
		disks+=("$(ls "/sys/class/scsi_disk/$host:0:0:$1/device/block")")
	done
	wwid=$(/lib/udev/scsi_id --page 0x83 --whitelisted "/dev/${disks[0]}")
	multipath -a "$wwid" && multipathd add path "/dev/${disks[0]}" | grep -x ok &&
		wait_until 10 test -b "/dev/mapper/$wwid" && multipath -C "$wwid"
}
detach() { # WWID DISK…
	local disk
	multipath -f "$1" || return
	shift
	for disk in "$@"; do
		blockdev --flushbufs "/dev/$disk"
		echo 1 >"/sys/block/$disk/device/delete"
	done
	for disk in "$@"; do
		wait_until 10 eval '! is_listed "$disk"' || { echo "$disk is still listed"; return 1; }
	done
}

check "os-brick logs in" connect
check "os-brick attaches a volume" attach 0
first=("$wwid" "${disks[@]}")
check "os-brick attaches a second volume" attach 1
second=("$wwid" "${disks[@]}")
equals "both maps have two paths" "$(multipathd show maps raw format "%N" | paste -sd' ')" "2 2"
check "a write to the map succeeds" dd if=/dev/urandom of="/dev/mapper/$wwid" bs=64k count=16 oflag=direct
check "os-brick detaches the first volume" detach "${first[@]}"
nap 3
equals "the detached volume does not reappear" "$(multipathd show maps raw format "%w"; ls /dev/mapper | grep -v control)" "$wwid"$'\n'"$wwid"
check "os-brick attaches the first volume again" attach 0
check "os-brick detaches the first volume again" detach "$wwid" "${disks[@]}"
check "os-brick detaches the second volume" detach "${second[@]}"
is_empty() { [ "$(cd /dev/mapper && echo *) $(cd /sys/class/iscsi_session && echo *)" = "control *" ]; }
log_out_and_delete() { each_portal iscsiadm -m node -T "$iqn" --logout && each_portal iscsiadm -m node -T "$iqn" --op delete; }
check "os-brick logs out" log_out_and_delete
check "os-brick leaves no session or map" wait_until 10 is_empty

# ---- LXD: attaches all LUNs and finds them by link name and in the output of multipath -ll ----

log_in_to_all() { each_portal iscsiadm -m node -T "$iqn" -o new && each_portal iscsiadm -m node -T "$iqn" --login; }
check "LXD logs in with automatic scanning" log_in_to_all
check "the by-id link points to a map" wait_until 30 eval '[[ $(readlink -e "/dev/disk/by-id/scsi-$wwid") == /dev/dm-* ]]'
check "multipath -ll shows an active path" wait_until 20 eval 'multipath -ll "$wwid" | grep -q "active ready running"'
device=$(readlink -e "/dev/disk/by-id/scsi-$wwid")
read -ra disks <<<"$(cd "/sys/class/block/${device##*/}/slaves" && echo *)"
check "multipath -f removes a map" multipath -f "$wwid"
for disk in "${disks[@]}"; do
	echo 1 >"/sys/block/$disk/device/delete"
done
check "LXD logs out" log_out_and_delete
check "LXD leaves no session or map" wait_until 10 is_empty
