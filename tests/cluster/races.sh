#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Two nodes repeatedly fence each other at the same time. Each round must have one winner on all LUNs.
. "$(dirname "$0")/lib.sh" "$@"
rounds=${PATHD_RACES:-40}
RANDOM=${PATHD_TEST_SEED:-1}
# The head start of one node is about as long as it takes to start pathctl and store the fence.
head_start_ms=300
[ "$KERNEL" != uml ] || head_start_ms=80

start_cluster
RANDOM=${PATHD_TEST_SEED:-1}

# The loser exits with status 3 or 4, depending on whether it was fenced before or during its request.
race() { # sets $winner and $loser, or prints an error
	local pause=$((1000 + RANDOM % head_start_ms)) status_a status_b said_a said_b holders
	# The previous loser starts first, because it has more state to write before it can fence.
	ask "$loser" pr fence "${ids[$winner]}" --all
	read -r -t "0.${pause:1}" -u "$nap_fd" _
	ask "$winner" pr fence "${ids[$loser]}" --all
	said_a=$(hear a) status_a=$?
	said_b=$(hear b) status_b=$?
	case $status_a,$status_b in
	0,3 | 0,4) winner=a loser=b ;;
	3,0 | 4,0) winner=b loser=a ;;
	*) winner='' ;;
	esac
	[[ $status_a$status_b != *4* ]] || close=$((close + 1))
	holders=$(on target holders)
	[ "$holders" = "$winner:2" ] && return
	echo "a: $status_a: $said_a; b: $status_b: $said_b; keys: $holders"
	return 1
}
mkfifo "$work/nap"
exec {nap_fd}<>"$work/nap"
declare -A wins=([a]=0 [b]=0) ids=([a]=1 [b]=2)
winner=a loser=b close=0
for ((round = 0; round < rounds; round++)); do
	race >"$work/race" || { not_ok "round $round: one winner, on all units" "$(tr '\n' ' ' <"$work/race")"; break; }
	wins[$winner]=$((wins[$winner] + 1))
	# Wait until the loser has detected the fence. Otherwise its first unfence only reports the fence
	# and leaves the node fenced.
	{ all_are $loser fenced 0 && on $loser pr unfence --all; } >"$work/race" ||
		{ not_ok "round $round: $loser comes back" "$(tr '\n' ' ' <"$work/race") $(on $loser pr status)"; break; }
done
equals "every round has one winner on all LUNs" "$round" "$rounds"
at_least "each wins now and then: a" "${wins[a]}" 1
at_least "each wins now and then: b" "${wins[b]}" 1
echo "$round rounds: a won ${wins[a]}, b ${wins[b]}; the loser had begun in $close" >&2
check "in the end both are in" all_are a joined 2
held_by "on all units" a:2 b:2
end_guests
