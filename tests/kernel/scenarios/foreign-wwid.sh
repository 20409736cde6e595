#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The LUN has the default identifiers of FreeBSD's ctld: a T10 vendor ID and a SCSI name that begins with "iqn.".
# multipath derives another WWID from them than pathd. Its map must keep its name and UUID, but only for that LUN.
[ "${KERNEL:-}" = qemu ] || kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/services.sh"
needs iscsid multipathd

target=$PATHD_SOURCE/tests/targets/scripted/scripted-target
scripted() { "$target" --send "$work/scripted" "$@" >&2; }
hex() { printf %s "$1" | od -An -v -tx1 | tr -d ' \n'; }
present() { scripted set pages "{\"83\": \"02010018$(hex "FREEBSD MYDEVID000$1")000000000003080024$(hex "$iqn,lun,$1")0000\"}"; } # DIGIT
list_maps() { dmsetup info -c --noheadings -o name,uuid | sort | xargs; }
is_managed() { has_usable "$1" 2 && has_active "$1" 2 && ctl status --check; } # NAME
is_only_map() { [ "$(list_maps)" = "$1" ] && is_managed "${1%%:*}"; } # NAME:UUID
restart() { systemctl restart pathd.service {user}<&-; }
reboot() { # leaves only the files
	ctl logout --all >&2 && wait_until 20 eval '[ -z "$(kernel_sessions)$(dmsetup ls --target multipath | grep -v "^No dev")" ]' &&
		systemctl stop pathd.service && rm -rf /run/pathd && systemctl start pathd.service
}

network 2
start_udev
spawn scripted.log nsenter --net=/run/netns/tgt "$target" --control "$work/scripted" --port 10.0.1.2:3260 --port 10.0.2.2:3260 \
	--name "$iqn" --lun 0=one,16777216 --set vendor=FREEBSD --set product=CTLDISK
wait_until 60 test -S "$work/scripted"
present 0
start_originals <<<$'defaults {\nfind_multipaths yes\nuser_friendly_names yes\n}' >&2
PEER=debian log_in 2 >&2
check "multipathd creates a map" wait_map 2 30 || exit
original=$(list_maps)
exec {user}</dev/mapper/mpatha

# ---- import, restart and reboot ----

PATHD_CHANGEOVER_TIMEOUT=10 ctl import >&2 {user}<&- </dev/null
equals "the import succeeds" $? 0
check "pathd manages the open map, and there is no other" wait_until 20 is_only_map "$original" || exit
wwid=$(ctl path list --json | jq -r '.paths[0].wwid')
check "the LUN's WWID differs from the map's" test "mpatha:mpath-$wwid" != "$original"
equals "the map shows the WWID of its UUID, and is found by the LUN's" "mpatha:mpath-$(map_field "$wwid" wwid)" "$original"
restart
check "the next daemon adopts the map" wait_until 20 is_only_map "$original"
exec {user}<&-
check "the host reboots" reboot
ctl login "$iqn" >&2
check "the map has the same name and UUID after the reboot" wait_until 20 is_only_map "$original"

# ---- another volume gets the LUN number ----

check "the udev rules of multipath-tools for maps are enabled" test -e /lib/udev/rules.d/56-dm-mpath.rules -a ! -e /etc/udev/rules.d/56-dm-mpath.rules
exec {user}</dev/mapper/mpatha
present 1
scripted attention 0 3f 0e
ctl rescan --all >&2
intact check "the map loses both paths" wait_until 30 has_active mpatha 0
check "the other volume gets its own map" wait_until 30 eval 'find_map 2 && [ "$map" != mpatha ]'
settle
check "the udev rules of multipath-tools do not fail its paths" eval '! dmesg | grep "$(dmsetup info -c --noheadings -o devno "$map"): Failing"'
check "later rules get the map's UUID" eval 'udevadm info "/dev/mapper/$map" | grep DM_UUID=mpath-'
present 0
scripted attention 0 3f 0e
ctl rescan --all >&2
check "the map gets its own volume back" wait_until 30 eval '[ "$(list_maps)" = "$original" ] && has_active mpatha 2'

systemctl stop pathd.service
for disk in $(disks_of); do dmsetup message mpatha 0 "fail_path $(<"/sys/block/$disk/dev")"; done
present 2
restart
check "the next daemon does not adopt the map for another volume" wait_until 30 eval 'ctl status --json | grep "was not created"'
intact check "its paths stay failed" has_active mpatha 0
intact equals "there is no second map on its disks" "$(list_maps)" "$original"
exec {user}<&-
check "the other volume gets its own map after the last close" wait_until 60 eval 'find_map 2 && [ "$map" != mpatha ]'

# ---- multipath replaces a map that pathd has created ----

ctl policy set "$map" failover >&2
# multipath takes the WWID from udev, which takes it from the kernel's copy of the page.
for disk in $(disks_of); do echo 1 >"/sys/block/$disk/device/rescan" && udevadm trigger --action=change "/sys/block/$disk"; done
settle
multipath -F >&2
multipath >&2
check "pathd manages the new map" wait_until 30 eval 'find_map 2 && [[ $map == mpath[a-z] ]] && has_usable "$map" 2'
equals "it is the only map, and has multipath's UUID" "$(list_maps)" "$map:mpath-8$iqn,lun,2"
equals "the LUN keeps its settings" "$(map_field "$map" policy)" failover
log_on_failure
systemctl stop pathd.service
