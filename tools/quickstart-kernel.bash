# SPDX-License-Identifier: LGPL-2.1-or-later
# Quickstart for the kernel data plane: quickstart runs again as root in a guest kernel (tests/kernel/boot),
# with LIO as the target. Sourced by quickstart.

if [ "${PATHD_GUEST:-}" != yes ]; then
	# The guest expects the binaries in a directory named release.
	mkdir -p "$build/guest"
	ln -sfn .. "$build/guest/release"
	options=()
	[ $keep = no ] || options+=(--keep)
	heading "booting a guest kernel"
	KERNEL=qemu PATHD_TEST_BUILD=$build/guest exec "$source/tests/kernel/boot" "${options[@]}" --limit 240 "$0" --kernel
fi
# shellcheck source=tests/kernel/lib.sh
. "$source/tests/kernel/lib.sh"

finish() {
	local status=$?
	trap - EXIT
	if [ $status -ne 0 ] && [ $failed = no ]; then
		echo "quickstart: failed: exited with status $status"
	fi
	exit $status
}
trap finish EXIT # everything else stops with the guest

begin() {
	uname -sr
	start_udev
	heading "a target: LIO with two LUNs on four portals"
	network 4
	lio_disk one 64
	lio_disk two 64
	iqn=iqn.2026-01.org.example:quickstart
	lio_target $iqn 4 one two
	portals=(10.0.1.2 10.0.2.2 10.0.3.2 10.0.4.2)
	echo "$iqn on ${portals[*]}"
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

begin_traffic() {
	printf '\n$ dmsetup table %s\n' "$map"
	dmsetup table "$map"
	start_traffic 600 || fail "fio: $(tail -1 "$work/fio.log")"
}
traffic_is_running() { kill -0 "$fio_pid" 2>/dev/null; }
end_fio() {
	kill -TERM "$fio_pid"
	wait "$fio_pid"
	fio_status=$?
}

reset_path() { fault reset on "$1"; }
drop_packets() { fault black on "$1"; }
# Restore a path and wait until its disk does I/O again. Poll without forking, which would cost more than the check.
heal_path() {
	local disks disk stat before healed now
	disks=$(ctl path list "$map" --json |
		jq -r --arg portal "10.0.$1.2:3260" '.paths[] | select(.portal == $portal) | .device')
	disk=${disks%%$'\n'*}
	read -ra stat <"/sys/block/$disk/stat"
	before=$((stat[0] + stat[4]))
	healed=${EPOCHREALTIME/[.,]/}
	fault black off "$1"
	while :; do
		read -ra stat <"/sys/block/$disk/stat"
		now=${EPOCHREALTIME/[.,]/}
		[ $((stat[0] + stat[4])) = $before ] || break
		[ $((now - healed)) -lt 10000000 ] || return
		nap 0.01
	done
	back=$(((now - healed) / 1000))
}
