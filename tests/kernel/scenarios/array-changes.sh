#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A volume keeps its map through ordinary changes of the array. The host has default settings.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs jq

store=$lio/core/fileio_0
log_in_to() { ctl login "$1" --portal 10.0.1.2 --portal 10.0.2.2 --no-discovery --persistent "${@:2}"; } # TARGET OPTION…
write_block() { printf %-4096s "$1" | dd of="/dev/mapper/$map" bs=4096 iflag=fullblock oflag=direct status=none; } # TEXT
has_block() { [ "$(head -c "${#1}" /tmp/a1.img)" = "$1" ]; } # TEXT: on the array

network 2
start_udev
lio_disk a1 16
lio_target "$iqn" 2 a1
start_pathd
check "the login succeeds" log_in_to "$iqn"
check "the map has two paths" wait_map 2 60 || exit

# LIO makes the NAA from the hexadecimal digits, and both serial numbers have the same ones.
exec {user}<"/dev/mapper/$map"
lio_end
nap 15
write_block upgraded &
writer=$!
lio_disk a1 16
echo -n eaa1000000000000 >"$store/a1/wwn/vpd_unit_serial"
lio_target "$iqn" 2 a1
check "both paths return with a new serial number" wait_until 90 has_active "$map" 2 || exit
wait $writer
check "the waiting write has reached the volume" has_block upgraded
exec {user}<&-

# LIO reports the name of a backstore as the product name.
check "the logout succeeds" wait_until 30 ctl logout "$iqn" --persistent
lio_end
ln -s a1.img /tmp/twin.img
for disk in a1 twin; do
	lio_disk $disk 16
	echo serial-a1 >"$store/$disk/wwn/vpd_unit_serial"
	echo 1 >"$store/$disk/attrib/emulate_model_alias"
done
lio_target "$iqn-secure" 2
lio_lun 1 0 a1
lio_lun 2 0 twin
for k in 1 2; do lio_chap $k host1 a-long-enough-secret; done
(umask 077; echo a-long-enough-secret >"$work/secret")
check "the login to a new target with CHAP succeeds" log_in_to "$iqn-secure" --user host1 --secret-file "$work/secret"
check "the map has the paths through both gateways" wait_until 60 has_active "$map" 2 || exit
equals "the gateways have different product names" "$(sort -u /sys/block/sd*/device/model | wc -l)" 2
check "a write succeeds" write_block moved
check "it has reached the volume" has_block moved
check "the status is ok" wait_until 30 ctl status --check
