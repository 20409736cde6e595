#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Guest side of tests/bench/fault-sweep: injects faults on the first path to LIO, each while that path has a write
# in flight. Prints a line "sample FAULT-SECONDS KEY=VALUE…" for each.
# Usage: fault-sweep.sh verified|unverified shared|separate LAYOUT FAULT:SECONDS…
. "$PATHD_SOURCE/tests/kernel/lib.sh"
. "$kernel_lib/injection.sh"
target=$1 portal_groups=$2 layout=$3 paths=2 luns=(one)
shift 3
[ "$layout" != single ] || paths=1
[[ $layout != *used ]] || luns+=(plain)

serve() {
	local lun
	served_by=lio
	for lun in "${luns[@]}"; do
		lio_disk "$lun" 64
		[ "$target" = verified ] || echo EXAMPLE >"$lio/core/fileio_0/$lun/wwn/vendor_id"
	done
	[[ $layout != *used ]] || echo PLAIN >"$lio/core/fileio_0/plain/wwn/product_id"
	if [ "$portal_groups" = shared ]; then
		lio_target "$iqn" 1 "${luns[@]}" && { [ $paths = 1 ] || lio_portal 1 10.0.2.2; }
	else
		lio_target "$iqn" $paths "${luns[@]}"
	fi
}
start_tool() {
	local claim=$'[claim]\nexclude = */PLAIN'
	if [ "$PEER" != pathd ]; then
		start_iscsid && start_multibus_multipathd $'blacklist {\ndevice {\nvendor .*\nproduct PLAIN\n}\n}\ndefaults {\nfind_multipaths no\n}'
	elif [[ $layout == iscsid-* ]]; then
		start_iscsid && start_pathd - <<<"$claim"$'\ntransports = auto'
	else
		start_pathd - <<<"$claim"
	fi
}
log_in_tool() { if [[ $layout == iscsid-* ]]; then PEER=debian log_in $paths; else log_in $paths; fi; }
# Sets $map_disk and $plain_disk to the disks of the first path. pathd can replace the former in an outage.
find_disks() {
	local disk
	for disk in $(disks_of 1); do
		if grep -q PLAIN "/sys/block/$disk/device/model"; then plain_disk=$disk; else map_disk=$disk; fi
	done
}
use_plain_disk() {
	load_modules ext4
	mkdir "$work/plain"
	mkfs.ext4 -qF -E lazy_itable_init=0 "/dev/$plain_disk" && mount "/dev/$plain_disk" "$work/plain"
}
# Prints how long a read of the plain disk takes, as `lvs` sends it, and whether it fails.
read_plain_disk() {
	local began errors=0
	began=$(uptime_ms)
	dd if="/dev/$plain_disk" of=/dev/null bs=4k count=1 iflag=direct status=none || errors=1
	echo "plain=$(($(uptime_ms) - began)) plain_errors=$errors"
}
# The pause lets the failures expire that would make the path marginal. Idle time costs nothing, but a process does.
wait_for_paths() {
	for _ in {1..3}; do
		nap 65
		has_active "$map" $paths && return
	done
	return 1
}
wait_for_write() {
	local inflight writes
	inflight=/sys/block/$map_disk/inflight
	for _ in {1..100}; do
		read -r _ writes <"$inflight"
		[ "$writes" = 0 ] || return 0
		nap 0.005
	done
	return 1
}
# An iptables command takes longer than a round trip, so the loss has a switch like the other faults.
add_loss_rules() {
	local loss=(-m statistic --mode random --probability 0.1)
	drop_packets on 1 INPUT -m recent --name loss1 --rcheck "${loss[@]}" &&
		drop_packets on 1 OUTPUT -m recent --name loss1 --rcheck --rdest "${loss[@]}"
}
set_fault() { if [ "$1" = loss ]; then switch loss "$2" 1; else fault "$1" "$2" 1; fi; } # FAULT on|off
measure() { # FAULT SECONDS
	local output reader
	find_disks
	exec {output}< <(exec python3 -S "$PATHD_SOURCE/tests/bench/kernel/faults.py" "/dev/mapper/$map" 1.5)
	load_pid=$!
	read -r -t 20 -u "$output" _ && wait_for_write || { echo "the first path gets no write"; return 1; }
	set_fault "$1" on
	if [[ $layout == *used ]]; then
		read_plain_disk >"$work/plain.result" &
		reader=$!
	fi
	nap "$2"
	set_fault "$1" off
	nap 2
	kill -TERM "$load_pid"
	read -r -t 100 -u "$output" result
	exec {output}<&-
	[[ $layout != *used ]] || { wait $reader; result="$(<"$work/plain.result") $result"; }
	[[ $result == *stuck=0 ]]
}

network 2
load_modules sch_netem xt_statistic
add_loss_rules
# Otherwise the target would answer an ARP request for one portal on the link of the other.
in_target sysctl -q net.ipv4.conf.all.arp_ignore=1
for k in 1 2; do in_target tc qdisc add dev "t$k" root netem delay 20ms; done
start_udev
serve >&2 || { not_ok "the target starts" "$target, $portal_groups"; exit 1; }
start_tool >&2 || { not_ok "the initiator starts" "$PEER"; exit 1; }
check "login succeeds" log_in_tool || exit
check "the map is created" wait_map $paths 12 || exit
find_disks
[[ $layout != ?(iscsid-)used ]] || check "the plain disk is mounted" use_plain_disk || exit
for point; do
	check "$point: all paths are active" wait_for_paths || exit
	echo "bench: $point" | tee -a "$work"/*d.log >/dev/kmsg
	measure "${point%:*}" "${point#*:}" >&2 || { not_ok "$point" "the load has no result"; exit 1; }
	echo "sample ${point/:/-} $result"
done
