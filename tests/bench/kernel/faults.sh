#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Guest side of tests/bench/faults: injects one fault after another while faults.py reads and writes a map
# with two paths. Prints a line "sample FAULT KEY=VALUE…" for each fault.
# Usage: faults.sh lio|tgt|iser FAULT:SECONDS…
. "$PATHD_SOURCE/tests/kernel/lib.sh"
. "$kernel_lib/injection.sh"
. "$kernel_lib/rdma.sh"
target=$1
shift

start_tool() {
	if [ "$PEER" = pathd ]; then
		[ "$target" != iser ] || start_iscsid || return
		start_pathd
		return
	fi
	start_iscsid && start_multibus_multipathd
}
hold() { # KIND SECONDS PATH…
	local k
	for k in "${@:3}"; do inject "$1" on "$k" || return; done
	nap "$2"
	for k in "${@:3}"; do inject "$1" off "$k" || return; done
}
run_fault() { # FAULT SECONDS
	case $1 in
	flap)
		for _ in $(seq $((($2 + 3) / 4))); do
			hold black 2 1 || return
			nap 2
		done
		return 0
		;;
	rolling) hold black $(($2 / 2)) 1 && { nap 2; hold black $(($2 / 2)) 2; } ;;
	all-*) hold "${1#all-}" "$2" 1 2 ;;
	*) hold "$1" "$2" 1 ;;
	esac
}
# A new login clears the failure history, which would keep a marginal path out of the next measurement.
restore_paths() {
	if [ "$PEER" = pathd ] && [ "$target" != iser ]; then
		settle
		wait_until 3 ctl logout "$iqn" && ctl login "$iqn" --persistent || return
	fi
	wait_map 2 12
}
has_result() { grep -q longest= "$work/load.out"; }
serve() {
	case $target in
	lio) serve_lio 2 ;;
	tgt) serve_tgt ;;
	iser) lio_block_disk one /dev/mapper/backing && serve_iser one ;;
	esac
}
connect() { if [ "$target" = iser ]; then log_in_iser; else log_in 2 --persistent; fi; }

if [ "$target" = iser ]; then rdma_network 2; else network 2; fi
start_udev
create_backing 64 || exit
serve >&2 || { not_ok "the target starts" "$target"; exit 1; }
start_tool >&2 || { not_ok "the initiator starts" "$PEER"; exit 1; }
check "login succeeds" connect || exit
check "a map with two paths is created" wait_map 2 12 || exit
while [ $# -gt 0 ]; do
	name=${1%:*} seconds=${1#*:}
	shift
	settle
	: >"$work/load.out"
	spawn load.out python3 "$PATHD_SOURCE/tests/bench/kernel/faults.py" "/dev/mapper/$map"
	load_pid=$spawned
	check "$name: I/O starts" wait_until 6 grep -q started "$work/load.out" || exit
	echo "bench: $name" | tee -a "$work"/*d.log >/dev/kmsg
	run_fault "$name" "$seconds" >&2 || { not_ok "$name" "cannot inject the fault"; exit 1; }
	nap 3 # old writes may arrive now
	kill -TERM "$load_pid"
	until has_result || ! kill -0 "$load_pid" 2>/dev/null; do nap 0.5; done
	echo "sample $name $(tail -1 "$work/load.out")"
	grep -q stuck=0 "$work/load.out" || exit 1
	wait "$load_pid"
	[ $# -eq 0 ] || check "$name: both paths recover" restore_paths || exit
done
