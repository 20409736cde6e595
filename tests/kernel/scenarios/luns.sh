#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Adds, removes and resizes LUNs, and replaces a LUN with another at the same number. A map must never have
# a path to a different logical unit.
. "$(dirname "$0")/../lib.sh" "$@"

map_of() { # DISK: prints the map whose WWID LIO derived from this disk's serial number
	local id
	id=$(sed 's/.*: //' "$lio/core/fileio_0/$1/wwn/vpd_unit_serial")
	ctl map list --json | jq -r --arg id "$(printf %s "$id" | tr -dc 0-9a-f | cut -c1-25)" \
		'.maps[] | select(.identity | contains($id)) | .name'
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
check "log in" log_in 2
check "two maps" wait_until 20 eval '[ "$(count_maps)" = 2 ]' || exit
one=$(map_of one)
check "of two paths" wait_until 10 has_active "$one" 2

# ---- added, removed ----

lio_lun 1 2 two
lio_lun 2 2 two
check "a unit added: looked for" ctl rescan "$iqn"
check "a unit added: a third map" wait_until 10 eval '[ "$(count_maps)" = 3 ]'
two=$(map_of two)
check "a unit added: with two paths" wait_until 10 eval 'has_active "$two" 2 && [ -b "/dev/mapper/$two" ]'
check "it carries data" dd if=/dev/urandom of="/dev/mapper/$two" bs=64k count=16 oflag=direct
check "the first is whole" has_active "$one" 2
settle # udev probes the map after a write, which would keep a map without paths open
lio_no_lun 1 2
lio_no_lun 2 2
check "a unit removed: looked for" ctl rescan "$iqn"
check "a unit removed: its map goes" wait_until 15 eval '[ "$(count_maps)" = 2 ]'
check "a unit removed: its disks go" wait_until 10 eval '[ "$(disks_of | wc -w)" = 4 ]'
check "a unit removed: the first is whole" has_active "$one" 2

# ---- resized ----

equals "the size" "$(blockdev --getsize64 "/dev/mapper/$one")" $((32 << 20))
map=$one
check "traffic" start_traffic 600
lio_resize one 48
check "resized: looked at" ctl rescan "$iqn"
check "71: resized: the map grows" wait_until 10 eval '[ "$(blockdev --getsize64 "/dev/mapper/$one")" = $((48 << 20)) ]'
check "resized: both paths" has_active "$one" 2
check "resized: the new end can be written" dd if=/dev/urandom of="/dev/mapper/$one" bs=1M count=1 \
	seek=47 oflag=direct
stop_traffic "resized: no I/O error"

# ---- a LUN is replaced while the session is down ----

check "traffic again" start_traffic 600
fault disabled on 2
check "replaced while away: one path is left" wait_until 10 has_active "$one" 1
lio_no_lun 2 1
lio_lun 2 1 other
fault disabled off 2
check "replaced while away: the other unit gets a map of its own" \
	wait_until 15 eval '[ -n "$(map_of other)" ]'
nap 1
other=$(map_of other)
check "replaced while away: of one path" wait_until 5 has_active "$other" 1
equals "replaced while away: the first map has one path" "$(path_states "$one")" A
stop_traffic "replaced while away: no I/O error"
intact check "69: replaced while away: nothing was written to the other unit" is_zero /tmp/other.img
check "the number is given back while the session is away" eval 'fault disabled on 2; lio_no_lun 2 1; lio_lun 2 1 one; fault disabled off 2'
check "given back: two paths again" wait_until 20 has_active "$one" 2
check "given back: the other's map goes" wait_until 15 eval '[ "$(count_maps)" = 2 ]'

# ---- a LUN is replaced while the session is up ----

check "traffic once more" start_traffic 600
lio_no_lun 2 1
check "removed under traffic: one path is left" wait_until 15 has_active "$one" 1
lio_lun 2 1 other
check "replaced under traffic: looked for" ctl rescan "$iqn"
check "replaced under traffic: a map of its own" wait_until 15 eval '[ -n "$(map_of other)" ]'
nap 1
equals "replaced under traffic: the first map has one path" "$(path_states "$one")" A
stop_traffic "replaced under traffic: no I/O error"
intact check "replaced under traffic: nothing was written to the other unit" is_zero /tmp/other.img

# ---- all LUNs are removed, including LUN 0; then one is added without a rescan ----

settle
for k in 1 2; do
	lio_no_lun $k 0
	lio_no_lun $k 1
done
check "the last units removed: no map is left" wait_until 60 eval '[ "$(count_maps)" = 0 ]'
lio_lun 1 300 two
lio_lun 2 300 two
check "a unit above 255, alone: it is found" wait_until 60 eval '[ -n "$(map_of two)" ] && has_active "$(map_of two)" 2'
