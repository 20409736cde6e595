# SPDX-License-Identifier: LGPL-2.1-or-later
# Quickstart for the kernel data plane: quickstart runs again as root in a guest kernel (tests/kernel/boot),
# with LIO as the target. Sourced by quickstart.
# shellcheck disable=SC2034,SC2154 # shares variables with quickstart and the test libraries

if [ "${PATHD_GUEST:-}" != yes ]; then
	# The guest expects the binaries in a directory named release.
	mkdir -p "$build/guest"
	ln -sfn .. "$build/guest/release"
	options=()
	[ "$keep" = no ] || options+=(--keep)
	echo "booting a Linux guest in QEMU"
	KERNEL=qemu PATHD_TEST_BUILD=$build/guest exec "$source/tests/kernel/boot" "${options[@]}" --limit 600 "$0" --kernel
fi
# shellcheck source=/dev/null
. "$source/tests/kernel/lib.sh"

finish() {
	local status=$?
	trap - EXIT
	if [ $status -ne 0 ] && [ "$failed" = no ]; then
		echo "quickstart: failed: exited with status $status"
	fi
	exit $status
}
trap finish EXIT # everything else stops with the guest

start_target() {
	heading "pathd logs in to a LIO target through four portals, on $(uname -sr)"
	start_udev
	network 4
	lio_disk one 64
	lio_disk two 64
	iqn=iqn.2026-01.org.example:quickstart
	lio_target $iqn 4 one two
	portals=(10.0.{1..4}.2:3260)
}
start_daemon() { start_pathd; }
wait_for_maps() { wait_until 10 maps_have_all_paths "$1"; }
maps_have_all_paths() { # N
	local name
	[ "$(dmsetup ls --target multipath | wc -l)" = "$1" ] || return
	for name in $(ctl map list --names); do
		has_active "$name" 4 || return
	done
}

begin_traffic() { traffic_iops=20 start_traffic 600 || fail "fio: $(tail -1 "$work/fio.log")"; }
# Reads the kernel's counters without forking, which would take CPU time from the traffic.
read_counters() {
	local disk stat
	counters=()
	for disk in "${disks[@]}"; do
		read -ra stat <"/sys/block/$disk/stat"
		counters+=($((stat[0] + stat[4])))
	done
}

# The networks are numbered from 1.
reset_path() { fault reset on $(($1 + 1)); }
drop_packets() {
	fault black on $(($1 + 1))
	echo "No other portal is in its portal group, so writes in flight on it wait for up to 15 s. New I/O uses the other paths."
}
# Restores a path, waits until its disk does I/O again, and sets $back to the ms that this took.
heal_path() {
	local before healed
	read_counters
	set_now
	before=${counters[$1]} healed=$now
	fault black off $(($1 + 1))
	while [ "${counters[$1]}" = "$before" ]; do
		[ $((now - healed)) -lt 10000 ] || return
		nap 0.01
		read_counters
		set_now
	done
	back=$((now - healed))
}
