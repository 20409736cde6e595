#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Adds, removes and resizes LUNs, and replaces a LUN with another at the same number. A map must never have
# a path to a different logical unit.
. "$(dirname "$0")/../lib.sh" "$@"

map_of() { # DISK: prints the map whose WWID LIO derived from this disk's serial number
	local id
	id=$(sed 's/.*: //' "$lio/core/fileio_0/$1/wwn/vpd_unit_serial")
	ctl map list --json | jq -r --arg id "$(printf %s "$id" | tr -dc 0-9a-f | cut -c1-25)" \
		'.maps[] | select(.wwid | contains($id)) | .name'
}
count_maps() { dmsetup ls --target multipath | grep -c '('; }
is_zero() { cmp -n "$(stat -c %s "$1")" "$1" /dev/zero; }

network 2
start_udev
lio_disk base 8 # without a LUN 0, LIO presents a virtual one
for disk in one two other; do
	lio_disk $disk 32 loop
done
echo aaaa0001 >$lio/core/fileio_0/one/wwn/vpd_unit_serial
echo bbbb0002 >$lio/core/fileio_0/two/wwn/vpd_unit_serial
echo cccc0003 >$lio/core/fileio_0/other/wwn/vpd_unit_serial
lio_target "$iqn" 2 base one
start_pathd
check "login succeeds" log_in 2
check "two maps are created" wait_until 20 eval '[ "$(count_maps)" = 2 ]' || exit
one=$(map_of one)
check "the map has two paths" wait_until 10 has_active "$one" 2

# ---- names ----

dm=$(map_field "$one" device)
read -r path sd session < <(ctl path list "$one" --json | jq -r '.paths[1] | "\(.name) \(.device) \(.session)"')
for name in "$dm" "/dev/$dm" "/dev/mapper/$one" "$sd" "/dev/$sd" "$(map_field "$one" wwid)"; do
	equals "map show accepts $name" "$(map_field "$name" name)" "$one"
done
check "commands on stored maps accept a device" eval 'ctl require add "$dm" && ctl require remove "$sd"'
check "path fail accepts a disk" ctl path fail "/dev/$sd"
equals "that path is disabled" "$(ctl path list --json | jq -r '.paths[] | select(.state == "admin-failed") | .name')" "$path"
check "path reinstate accepts a disk" eval 'ctl path reinstate "$sd" && wait_until 10 has_active "$one" 2'
check "scsi accepts a disk" ctl scsi "$sd" inquiry
host=$(ctl session show "$session" --json | jq -r .session.device)
equals "session show accepts a SCSI host" "$(ctl session show "$host" --json | jq .session.id)" "$session"

# ---- added, removed ----

lio_lun 1 2 two
lio_lun 2 2 two
check "LUN added: rescan succeeds" ctl rescan "$iqn"
check "LUN added: a third map is created" wait_until 10 eval '[ "$(count_maps)" = 3 ]'
two=$(map_of two)
check "LUN added: its map has two paths" wait_until 10 eval 'has_active "$two" 2 && [ -b "/dev/mapper/$two" ]'
check "a write to the new map succeeds" dd if=/dev/urandom of="/dev/mapper/$two" bs=64k count=16 oflag=direct
check "the first map keeps both paths" has_active "$one" 2
settle # udev probes the map after a write, which would keep a map without paths open
lio_no_lun 1 2
lio_no_lun 2 2
check "LUN removed: rescan succeeds" ctl rescan "$iqn"
check "LUN removed: its map is removed" wait_until 15 eval '[ "$(count_maps)" = 2 ]'
check "LUN removed: its disks are removed" wait_until 10 eval '[ "$(disks_of | wc -w)" = 4 ]'
check "LUN removed: the first map keeps both paths" has_active "$one" 2

# ---- resized ----

equals "the map has the LUN's initial size" "$(blockdev --getsize64 "/dev/mapper/$one")" $((32 << 20))
map=$one
check "background I/O starts" start_traffic 600
lio_resize one 48
refused "resized: rescan prints the new size" "/dev/mapper/$one: 48.0 MiB" 0 ctl rescan "$iqn"
equals "resized: the map has grown when rescan returns" "$(blockdev --getsize64 "/dev/mapper/$one")" $((48 << 20))
check "resized: both paths stay active" has_active "$one" 2
check "resized: the added space is writable" dd if=/dev/urandom of="/dev/mapper/$one" bs=1M count=1 \
	seek=47 oflag=direct
stop_traffic "resized: no I/O error"

# ---- a LUN is replaced while the session is down ----

check "background I/O starts for the replacement during an outage" start_traffic 600
fault disabled on 2
check "replaced during an outage: one path stays active" wait_until 10 has_active "$one" 1
lio_no_lun 2 1
lio_lun 2 1 other
fault disabled off 2
check "replaced during an outage: the new LUN gets a separate map" \
	wait_until 15 eval '[ -n "$(map_of other)" ]'
nap 1
other=$(map_of other)
check "replaced during an outage: the new map has one path" wait_until 5 has_active "$other" 1
equals "replaced during an outage: the original map has one path" "$(path_states "$one")" A
stop_traffic "replaced during an outage: no I/O error"
intact check "replaced during an outage: nothing is written to the new LUN" is_zero /tmp/other.img
check "the original LUN is restored during an outage" eval 'fault disabled on 2; lio_no_lun 2 1; lio_lun 2 1 one; fault disabled off 2'
check "LUN restored: the original map has two paths" wait_until 20 has_active "$one" 2
check "LUN restored: the replacement's map is removed" wait_until 15 eval '[ "$(count_maps)" = 2 ]'

# ---- a LUN is replaced while the session is up ----

check "background I/O starts for the replacement on a running session" start_traffic 600
lio_no_lun 2 1
check "removed during I/O: one path stays active" wait_until 15 has_active "$one" 1
lio_lun 2 1 other
check "replaced during I/O: rescan succeeds" ctl rescan "$iqn"
check "replaced during I/O: the new LUN gets a separate map" wait_until 15 eval '[ -n "$(map_of other)" ]'
nap 1
equals "replaced during I/O: the original map has one path" "$(path_states "$one")" A
stop_traffic "replaced during I/O: no I/O error"
intact check "replaced during I/O: nothing is written to the new LUN" is_zero /tmp/other.img

# ---- all LUNs are removed, including LUN 0; then one is added without a rescan ----

settle
for k in 1 2; do
	lio_no_lun $k 0
	lio_no_lun $k 1
done
check "all LUNs removed: no map is left" wait_until 60 eval '[ "$(count_maps)" = 0 ]'
lio_lun 1 300 two
lio_lun 2 300 two
check "a single LUN above 255 is detected without a rescan" wait_until 60 eval '[ -n "$(map_of two)" ] && has_active "$(map_of two)" 2'
