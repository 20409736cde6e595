#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Guest side of tests/bench/fault-sweep: injects faults on one of two paths to LIO, each while that path has a write
# in flight. Prints a line "sample FAULT-SECONDS KEY=VALUE…" for each.
# Usage: fault-sweep.sh verified|unverified shared|separate FAULT:SECONDS…
. "$PATHD_SOURCE/tests/kernel/lib.sh"
. "$kernel_lib/injection.sh"
target=$1 portal_groups=$2
shift 2

serve() {
	served_by=lio
	lio_disk one 64
	[ "$target" = verified ] || echo EXAMPLE >"$lio/core/fileio_0/one/wwn/vendor_id"
	if [ "$portal_groups" = shared ]; then
		lio_target "$iqn" 1 one && lio_portal 1 10.0.2.2
	else
		lio_target "$iqn" 2 one
	fi
}
start_tool() { if [ "$PEER" = pathd ]; then start_pathd; else start_iscsid && start_multibus_multipathd; fi; }
# The pause lets the failures expire that would make the path marginal. Idle time costs nothing, but a process does.
wait_for_both_paths() {
	for _ in {1..3}; do
		nap 65
		has_active "$map" 2 && return
	done
	return 1
}
wait_for_write() {
	local inflight writes
	inflight=/sys/block/$(disks_of 1)/inflight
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
	local output
	exec {output}< <(exec python3 -S "$PATHD_SOURCE/tests/bench/kernel/faults.py" "/dev/mapper/$map" 1.5)
	load_pid=$!
	read -r -t 20 -u "$output" _ && wait_for_write || { echo "the first path gets no write"; return 1; }
	set_fault "$1" on
	nap "$2"
	set_fault "$1" off
	nap 2
	kill -TERM "$load_pid"
	read -r -t 100 -u "$output" result
	exec {output}<&-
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
check "login succeeds" log_in 2 || exit
check "a map with two paths is created" wait_map 2 12 || exit
for point; do
	check "$point: both paths are active" wait_for_both_paths || exit
	echo "bench: $point" | tee -a "$work"/*d.log >/dev/kmsg
	measure "${point%:*}" "${point#*:}" >&2 || { not_ok "$point" "the load has no result"; exit 1; }
	echo "sample ${point/:/-} $result"
done
