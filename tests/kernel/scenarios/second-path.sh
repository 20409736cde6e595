#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# LVM keeps the volume group on a plain disk when the LUN gets a second path. pathd removes the new disk once,
# and restores it when the LUN can get a map.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs vgcreate
export LVM_SUPPRESS_FD_WARNINGS=1

# Like wait_until, but polls once a second, because only the polling takes real time.
eventually() { # COMMAND…
	for _ in {1..120}; do
		"$@" &>/dev/null && return
		nap 1
	done
	"$@"
}
has_disk() { [ -n "$(disks_of "$1")" ]; } # PORTAL
is_reported() { has_problem map-load-failed "removed.*$plain.*group-"; }
is_removed() { ! has_disk 2 && is_reported; }
log_in_second() { fails_with "$1" "device-not-ready:$plain" ctl login "$iqn" --portal 10.0.2.2; } # NAME
use_plain_disk() { # starts again with one path, whose disk has an active volume
	ctl logout "$iqn" --force && eventually eval '! has_disk 1' || return
	eventually ctl map purge "$map" && ctl login "$iqn" --portal 10.0.1.2 && eventually has_disk 1 && settle || return
	plain=$(disks_of 1)
	vgchange -ay group
}

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
config=$'[claim]\nfind-multipaths = yes'
start_pathd - <<<"$config"
ctl portal add 10.0.1.2 >/dev/null
check "the first login succeeds" ctl login "$iqn" --portal 10.0.1.2
check "the LUN has a plain disk" eventually has_disk 1 || exit
settle
plain=$(disks_of 1)
check "a volume is active on the plain disk" eval 'vgcreate --setautoactivation n group "/dev/$plain" && lvcreate -y -L 8M -n one group' || exit

log_in_second "the second login reports that the plain disk is in use"
check "the new disk is removed, and the status reports that" eventually is_removed || exit
equals "the plain disk stays" "$(disks_of 1)" "$plain"
check "LVM creates another volume" lvcreate -y -L 8M -n two group

# ---- the disk stays removed ----

ctl rescan --all &>"$work/rescan.log"
for scan in /sys/class/scsi_host/host*/scan; do echo '- - -' >"$scan"; done
kill_pathd
start_pathd
check "the next daemon reports the removed disk" eventually is_removed
fault refuse on 1
check "the first session fails" eventually eval '[[ $(session_states) = FAILED* ]]'
nap 12 # two polls for users
fault refuse off 1
check "the first session recovers" eventually eval '[ "$(session_states)" = "LOGGED_IN LOGGED_IN" ]'
nap 20 # two attempts to create the map
check "LVM still finds the volume group" vgs group
check "the volume group is deactivated" vgchange -an group
check "the map gets both paths" eventually find_map 2 || exit
equals "the second disk was restored only once" "$(dmesg | grep -c 'Attached SCSI disk')" 3
check "the status is ok" eventually ctl status --check
settle
check "LVM finds the volume group on the map" vgs group

# ---- the disk is needed without a map ----

check "LVM uses a plain disk again" use_plain_disk || exit
log_in_second "the second login reports the user again"
check "the new disk is removed again" eventually is_removed || exit
fault refuse on 1
check "the first session fails again" eventually eval '[[ $(session_states) = FAILED* ]]'
check "the volumes are removed" dmsetup remove group-one group-two
check "the map is created from the restored disk alone" eventually find_map 1
fault refuse off 1
check "the first path joins the map" eventually find_map 2 || exit

# ---- a disk that is open stays ----

check "LVM uses a plain disk a third time" use_plain_disk || exit
# udev's rules run before pathd uses a new disk, so the reader is there first.
cat >/etc/udev/rules.d/99-reader.rules <<-RULE
ACTION=="add", KERNEL=="sd*", RUN+="/bin/sh -c 'echo %k >$work/new; read line <$work/opened'"
RULE
mkfifo "$work/new" "$work/opened"
udevadm control --reload
(read -r new <"$work/new" && exec 7<"/dev/$new" && echo >"$work/opened" && exec sleep 3600) &
reader=$!
log_in_second "the second login reports the user a third time"
rm /etc/udev/rules.d/99-reader.rules
udevadm control --reload
nap 10
check "a new disk that a process has opened stays" has_disk 2
kill $reader
check "it is removed when the process has closed it" eventually is_removed
printf '%s\n[map %s]\nuse = no\n' "$config" "$(lio_wwid one)" >"$work/pathd.conf"
check "the LUN is excluded" ctl reload
check "the excluded LUN has both disks" eventually has_disk 2
