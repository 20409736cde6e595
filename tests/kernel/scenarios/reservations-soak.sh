#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Soak test with two nodes and two cluster disks. Node a writes while its paths fail and its pathd is killed.
# Then b fences a, and no write of a may reach the medium until a is unfenced.
# Usage: reservations-soak.sh [SECONDS [SEED]]. To run it for half an hour:
#   tests/kernel/boot --limit 2400 tests/kernel/scenarios/reservations-soak.sh 1800
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
. "$PATHD_SOURCE/tests/lib/stamps.sh"
seconds=${1:-40} seed=${2:-${PATHD_TEST_SEED:-1}}
echo "# $seconds s, seed $seed"
RANDOM=$seed
read_medium() { "$PATHD_SOURCE/tests/cluster/stamps.py" read "$medium" 0 2>&1; }

network 2
start_udev
lio_disk one 64 loop
lio_disk a1 4
lio_target "$iqn" 2 one a1
medium=$(cat "$work/one.loop")
start_a
attach
check "the data LUN has a map with two paths" wait_until 60 find_map_of one 2 || exit
start_node b 2
on b attach
for disk in a1 one; do join_disk $disk a b; done

# ---- disruptions ----

cut() { # KIND: briefly fails one of the two paths
	local path=$((1 + RANDOM % 2))
	fault "$1" on $path
	nap $((RANDOM % 3)).$((RANDOM % 10))
	fault "$1" off $path
}
restart() {
	kill_pathd
	nap 0.$((RANDOM % 10))
	start_pathd
}
random_event() {
	case $((RANDOM % 5)) in
	0) cut reset ;;
	1) cut refuse ;;
	2) cut black ;;
	3) restart ;;
	4) nap 1 ;;
	esac
}

# ---- rounds ----

writes() { [ "$(read_medium)" != "$before" ]; }
fail() { not_ok "round $round: $1" "$2"; report_wrong_stamps "${3:-$2}" "${4:-}"; exit; } # NAME WHY [STAMPS STAMPS]
round() {
	local writer after fenced written why
	before=$(read_medium) || fail "the stamps on the medium are valid" "$before"
	nice -n 19 "$PATHD_SOURCE/tests/cluster/stamps.py" write "/dev/mapper/$map" 0 100000000 \
		>"$work/written" 2>"$work/writer.log" &
	writer=$!
	wait_until 60 writes || fail "node a is writing" "$(tail -1 "$work/writer.log") $(state)"
	random_event
	random_event
	# A fence with an unknown outcome has not completed, so b retries.
	wait_until 60 on b pr fence a || fail "node b fences node a" "$(on b pr fence a 2>&1)"
	fenced=$(read_medium) || fail "the stamps on the medium are valid" "$fenced"
	wait $writer
	written=$(tail -1 "$work/written")
	why=$(are_next "$written" "$fenced") || fail "the medium has all acknowledged writes" "$why" "$written" "$fenced"
	random_event
	after=$(read_medium)
	[ "$after" = "$fenced" ] || fail "no write reaches the medium after the fence" "found $after, expected $fenced" "$after" "$fenced"
	wait_until 60 is_state fenced || fail "node a reports that it is fenced" "$(state)"
	wait_until 60 pr unfence --all --without-reboot || fail "pr unfence succeeds on node a" "$(pr unfence --all --without-reboot 2>&1)"
	wait_until 60 has_active "$map" 2 || fail "both paths are active after pr unfence" "$(path_states "$map")"
}
end=$((SECONDS + seconds))
for ((round = 0; SECONDS < end || round < 3; round++)); do
	round # exits the script on failure
done
ok "no write of a fenced node reaches the medium"
echo "$round rounds in $seconds s" >&2
end_node b
