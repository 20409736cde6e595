#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A portal or array that falls silent is one incident, although its busy sessions time out long before its idle ones.
# The host has default settings.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs jq qemu-io

read_slowly() { # MAP SECONDS
	printf 'read 0 4k\nsleep 200\n%.0s' $(seq $((5 * $2))) |
		qemu-io -t none -f raw "/dev/$(map_field "$1" device)" >/dev/null
}
# Directly after its poll, an idle session needs longest to notice a fault.
wait_for_idle_poll() {
	local disk before now
	disk=$(ctl path list --json | jq -r '.paths[-1].device')
	read -r before <"/sys/block/$disk/device/iodone_cnt"
	for _ in {1..100}; do
		nap 0.1
		read -r now <"/sys/block/$disk/device/iodone_cnt"
		[ "$now" = "$before" ] || break
	done
}
outage() { # KIND SECONDS NETWORK…
	local began_us=${EPOCHREALTIME/./} map k
	for map in mpath{0..2}; do read_slowly "$map" $(($2 + 20)) & done
	nap 10
	wait_for_idle_poll
	for k in "${@:3}"; do fault black on "$k"; done
	nap "$2"
	for k in "${@:3}"; do fault black off "$k"; done
	nap 150
	ctl history >&2
	check_json "$2 s without a response from the $1 are one incident" 0 \
		"[.incidents[] | select(.start_us >= $began_us) | .kind] == [\"$1\"]" ctl history
}

network 2
load_modules sd_mod dm-mod
start_pathd
for disk in a{1..6}; do
	lio_disk "$disk" 16 && lio_target "$iqn-$disk" 2 "$disk" &&
		ctl login "$iqn-$disk" --portal=10.0.{1,2}.2:3260 --no-discovery
done >&2
check_json "six targets have a map each" 0 '.counts.paths_usable == 12' ctl status || exit
outage portal 40 2
outage portal 3 2
outage array 40 1 2

# Two targets become unreachable, while the connections to the other four keep working.
in_target iptables-legacy -I INPUT -p tcp --syn -j DROP || exit
for id in {1..4}; do ctl session drop "$id"; done >&2
nap 30
check_json "targets that keep working show that the array is not down" 0 \
	'[.problems[].kind] == ["target", "target"]' ctl status
