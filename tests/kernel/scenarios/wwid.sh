#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The only identifier of a LUN is a T10 vendor ID with punctuation, such as a volume name. Its map must have
# the WWID that udev's scsi_id prints, and dmsetup must still work.
. "$(dirname "$0")/../lib.sh" "$@"

identifiers=(
	'ACME    pool/vol1 (db)'
	'ACME    !"#$%&'\''()*+,-./:;<=>?@[\]^_`{|}~'
	$'ACME    a\x1b\x7f\xff\tz'
)
network ${#identifiers[@]}
start_udev
start_pathd
has_map() { compgen -G "/sys/block/$(disks_of "$1")/holders/dm-*"; } # PATH

for k in $(seq ${#identifiers[@]}); do
	start_t10_target "$k" "$iqn-$k" "${identifiers[k - 1]}"
	ctl login "$iqn-$k" --no-discovery --portal "10.0.$k.2" >&2
	check "identifier $k: a map is created" wait_until 20 has_map "$k" || continue
	wwid=$(/lib/udev/scsi_id -g -u -d "/dev/$(disks_of "$k")")
	echo "scsi_id prints $wwid" >&2
	equals "identifier $k: the UUID has the WWID of scsi_id" "$(<"$(has_map "$k")/dm/uuid")" "mpath-$wwid"
done
check "dmsetup lists the tables" dmsetup table
