#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Changes and verifies files on ext4 while random faults are combined. The map has three paths to LIO, and
# paths 1 and 2 are in one portal group. I/O must continue while one path and the disk work, no I/O may fail,
# and the file system must be intact at the end.
# Usage: file-system.sh [ROUNDS [SEED]]
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/injection.sh"
rounds=${1:-12} seed=${2:-${PATHD_TEST_SEED:-1}}
echo "# $rounds rounds, seed $seed"
RANDOM=$seed
path_faults=(reset refuse black black-to black-from carrier cable silent mtu loss delay)
other_faults=(target-down disk-pause disk-slow disk-error daemon-down)
load=$kernel_lib/long/file-system.py

network 3
start_udev
create_backing 64 || exit
serve_lio 2
lio_no_portal 2 10.0.2.2
lio_portal 1 10.0.2.2
lio_portal 2 10.0.3.2
load_modules ext4
# A marginal path would stay unused in the following rounds.
start_pathd - <<<$'[map]\nmarginal-failures = 0'
check "login succeeds" log_in 3 --persistent
check "a map with three paths is created" wait_map 3 20 || exit
mkdir /tmp/mnt
check "a file system is created" mkfs.ext4 -qF -b 4096 -E nodiscard "/dev/mapper/$map"
check "it is mounted" mount -o errors=remount-ro "/dev/mapper/$map" /tmp/mnt || exit
echo 0 >"$work/files.progress"
spawn load.log python3 "$load" run /tmp/mnt "$work/files" "$seed"
load_pid=$spawned

has_advanced() { # OPERATIONS; also true if the load has failed
	read -r operations <"$work/files.progress"
	[ "$operations" -ge "$1" ] || ! kill -0 "$load_pid"
}
files_change() {
	has_advanced 0
	wait_until 12 has_advanced $((operations + 5)) && kill -0 "$load_pid" && return
	cat "$work/load.log"
	ctl status >&2
	return 1
}
# Sets $faults to "KIND:PATH…", and $usable to yes if one path and the disk still work.
draw_faults() {
	local k spared=$((RANDOM % 4)) # 0: no path is spared
	faults=() usable=yes
	for k in 1 2 3; do
		[ $k = $spared ] || [ $((RANDOM % 4)) = 0 ] || faults+=("${path_faults[RANDOM % ${#path_faults[@]}]}:$k")
	done
	[ $spared != 0 ] || usable=no
	if [ $((RANDOM % 3)) = 0 ] || [ ${#faults[@]} = 0 ]; then
		k=$((RANDOM % (${#faults[@]} + 1)))
		faults=("${faults[@]:0:k}" "${other_faults[RANDOM % ${#other_faults[@]}]}:0" "${faults[@]:k}")
		usable=no
	fi
}
switch_faults() { # on|off
	local item
	for item in "${faults[@]}"; do
		echo "test: $item $1" | tee -a "$work/pathd.log" >/dev/kmsg
		inject "${item%:*}" "$1" "${item#*:}" >&2 || not_ok "$item is switched $1" "see the log"
		nap "$((RANDOM % 2)).$((RANDOM % 10))"
	done
}

check "the files change" files_change || exit
for round in $(seq "$rounds"); do
	draw_faults
	name="round $round (${faults[*]})"
	switch_faults on
	nap $((1 + RANDOM % 6))
	[ $usable = no ] || check "$name: I/O continues on the working path" files_change
	switch_faults off
	check "$name: I/O continues afterwards" files_change || break
	check "$name: all paths recover" wait_until 12 has_usable "$map" 3 || break
done

kill -TERM "$load_pid"
check "no file operation has failed" wait "$load_pid" || cat "$work/load.log" >&2
intact equals "no file had wrong data" "$(grep -c 'wrong data' "$work/load.log")" 0
[ -z "${scenario_failed:-}" ] || exit 1
check "only the reports of recently lost connections remain" wait_until 12 json_matches 0 \
	'all(.problems[]; .cause | IN("carrier-flapping", "connection-flapping", "closed-by-target"))' ctl status
check "the status is ok when they have expired" wait_until 132 ctl status --check
check "the file system is unmounted" umount /tmp/mnt
equals "the kernel has logged no error of the file system" "$(dmesg | grep -cE 'EXT4-fs (error|warning)|Aborting journal')" 0
# udev has read the disk after each disk fault, and LIO's writes bypass those cached blocks.
blockdev --flushbufs /dev/mapper/backing
intact check "e2fsck finds no error on the target's disk" e2fsck -fn /dev/mapper/backing
check "the file system is mounted again" mount -o ro "/dev/mapper/$map" /tmp/mnt
intact check "all files have their last content" python3 "$load" verify /tmp/mnt "$work/files"
umount /tmp/mnt
