# SPDX-License-Identifier: LGPL-2.1-or-later
# Helpers that control the test program maps-drive and create a disk with four paths for it.
. "$kernel_lib/coprocess.sh"

start_drive() { # [PREFIX]
	mkdir -p /run/pathd/claimed # like the daemon; the udev rules wait for this directory
	coproc drive { exec "$scenario_build/tests/kernel/maps-drive" "$@" 2>&1; }
	drive_rest='' drive_out=${drive[0]} drive_in=${drive[1]} drive_pid=$drive_PID
	await_line ' open$' 20 || not_ok "the test program starts" "$last_line"
}
# Reads all pending output and checks that no line matches PATTERN.
expect_no_line() { # NAME PATTERN
	send_line "sync $RANDOM$RANDOM"
	local found=''
	while await_line . 5 && [[ ! $last_line =~ ' sync ' ]]; do
		[[ $last_line =~ $2 ]] && found=$last_line
	done
	equals "$1" "$found" ''
}
numbers() { cat "/sys/block/$1/dev"; } # DISK: "8:16"
eventually() { wait_until 5 "$@"; }
states_are() { [ "$(path_states "$1")" = "$2" ]; } # MAP STATES
table_is() { [ "$(dmsetup table "$1" 2>/dev/null)" = "$2 " ] || [ "$(dmsetup table "$1" 2>/dev/null)" = "$2" ]; }
is_gone() { ! dmsetup info "$1" >/dev/null 2>&1; }
# Count the table loads of a map. The kernel sends a uevent each time a map is resumed.
listened=0
listen() { # starts counting
	[ -z "${listen_pid:-}" ] || kill "$listen_pid" 2>/dev/null
	listened=$((listened + 1))
	spawn "uevents-$listened.log" stdbuf -oL udevadm monitor --kernel --property --subsystem-match=block
	listen_pid=$spawned
	wait_until 5 grep -q 'KERNEL - ' "$work/uevents-$listened.log"
	nap 0.1
}
loads() { # MAP
	local node
	node=$(dmsetup info -c --noheadings -o blkdevname "$1")
	nap 0.3
	awk -v path="DEVPATH=/devices/virtual/block/$node" 'BEGIN { RS = ""; FS = "\n" }
		/ACTION=change/ && !/DM_ACTION=/ { for (i = 1; i <= NF; i++) if ($i == path) n++ }
		END { print n + 0 }' "$work/uevents-$listened.log"
}

# Creates one disk with four paths. Sets $a, $b, $c and $d (device numbers), $disks (names) and $sectors.
four_paths() {
	load_modules dm-multipath dm-round-robin dm-queue-length dm-service-time
	scsi_debug add_host=4 vpd_use_hostno=0 dev_size_mb=64 delay=0
	wait_until 10 eval '[ $(ls -d /sys/bus/pseudo/devices/adapter*/host*/target*/*:*/block/sd* | wc -l) = 4 ]'
	disks=($(ls -d /sys/bus/pseudo/devices/adapter*/host*/target*/*:*/block/sd* | sed 's|.*/||'))
	a=$(numbers "${disks[0]}") b=$(numbers "${disks[1]}") c=$(numbers "${disks[2]}") d=$(numbers "${disks[3]}")
	sectors=$(cat "/sys/block/${disks[0]}/size")
}
