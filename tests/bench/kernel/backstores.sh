# SPDX-License-Identifier: LGPL-2.1-or-later
# Many LIO backstores for a benchmark. Source this file after tests/kernel/lib.sh.

# Creates the backstores in batches. A process for each step of each LUN would take minutes.
create_backstores() { # N MIB: sets the array $backstores
	local i directory
	backstores=()
	for ((i = 0; i < $1; i++)); do
		backstores+=("disk$((10000 + i))")
	done
	start_lio
	mkdir -p "${backstores[@]/#/$lio/core/fileio_0/}"
	for i in "${backstores[@]}"; do
		directory=$lio/core/fileio_0/$i
		echo "fd_dev_name=/tmp/$i.img,fd_dev_size=$(($2 << 20))" >"$directory/control"
		echo 1 >"$directory/enable"
		echo "serial-$i" >"$directory/wwn/vpd_unit_serial"
	done
}
