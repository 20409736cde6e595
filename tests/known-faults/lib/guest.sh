# SPDX-License-Identifier: LGPL-2.1-or-later
# Fixture for cases that need the test kernel. Sourcing it boots a guest and runs the case there.
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
. "$PATHD_SOURCE/tests/kernel/lib.sh" "$@"

# Creates a 64 MiB device-mapper device and exports it as LUN 0 in each portal group of $iqn. In the
# table, DISK stands for the underlying loop device.
export_dm_device() { # PORTAL-GROUPS TABLE
	local backstore=$lio/core/iblock_0/disk k
	start_lio
	load_modules loop dm-mod dm-delay target_core_iblock
	truncate -s 64M /tmp/disk.img
	loop_device=$(losetup --find --show /tmp/disk.img)
	setup dmsetup create backing --table "0 131072 ${2//DISK/$loop_device}"
	settle
	mkdir -p "$backstore"
	echo udev_path=/dev/mapper/backing >"$backstore/control"
	echo 1 >"$backstore/enable"
	echo abcdef01 >"$backstore/wwn/vpd_unit_serial"
	lio_target "$iqn" "$1"
	for k in $(seq "$1"); do
		mkdir "$(lio_tpg "$k")/lun/lun_0"
		setup ln -s "$backstore" "$(lio_tpg "$k")/lun/lun_0/disk"
	done
}
replace_dm_table() { # TABLE
	setup dmsetup load backing --table "0 131072 ${1//DISK/$loop_device}"
	setup dmsetup resume backing
}

# Starts pathd with a no-path-timeout of 10 s and attaches LUN 0. Sets $device.
attach_lun() { # DATA-PLANE PATHS
	pathd_options=(--plane "$1")
	start_pathd - <<<$'[map]\nno-path-timeout = 10000'
	setup log_in "$2"
	setup wait_until 5 ctl lun attach "$iqn" 0
	device=$(ctl lun attach "$iqn" 0)
	[ "$1" = kernel ] || device="nbd+unix:///?socket=$device"
	settle
	setup io_succeeds 60 "write 0 64k"
}
