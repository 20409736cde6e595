#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Soak test with two nodes, a data LUN and an arbiter. Node a writes while its paths fail, its pathd is killed
# and its key changes. Then b fences a, and no write of a may reach the medium until a is unfenced.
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
lio_disk quorum 4
arbiter=quorum
lio_target "$iqn" 2 one quorum
medium=$(cat "$work/one.loop")
start_a
attach
join_disk one
check "the data LUN has a map with two paths" wait_until 60 find_map_of one 2 || exit
start_node b 2
on b attach
check "both nodes are registered" wait_until 60 has_registrations b 2

# ---- disruptions ----

id=1
cut() { # KIND: briefly fails one of the two paths
	local path=$((1 + RANDOM % 2))
	fault "$1" on $path
	nap $((RANDOM % 3)).$((RANDOM % 10))
	fault "$1" off $path
}
restart() {
	kill_pathd
	nap 0.$((RANDOM % 10))
	node_conf a $id >"$work/pathd.conf"
	start_pathd
}
state_is_known() { [ "$(state)" != unknown ]; }
change_key() { # changes the node ID; a fenced node registers the new key when it is unfenced
	id=$((4 - id)) # 1 or 3
	restart
	wait_until 60 state_is_known
	is_state fenced || wait_until 60 pr rekey --all || fail "node a changes its key" "$(pr rekey --all 2>&1)"
}
random_event() {
	case $((RANDOM % 6)) in
	0) cut reset ;;
	1) cut refuse ;;
	2) cut black ;;
	3) restart ;;
	4) change_key ;;
	5) nap 1 ;;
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
	wait_until 60 on b pr fence $id --all || fail "node b fences node a" "$(on b pr fence $id --all 2>&1)"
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
