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
	local pause=$((1000 + RANDOM % head_start_ms)) status_a status_b output_a output_b holders
	# The previous loser starts first, because it has more state to write before it can fence.
	guest_send "$loser" pr fence "${ids[$winner]}" --all
	read -r -t "0.${pause:1}" -u "$nap_fd" _
	guest_send "$winner" pr fence "${ids[$loser]}" --all
	output_a=$(guest_reply a) status_a=$?
	output_b=$(guest_reply b) status_b=$?
	case $status_a,$status_b in
	0,3 | 0,4) winner=a loser=b ;;
	3,0 | 4,0) winner=b loser=a ;;
	*) winner='' ;;
	esac
	[[ $status_a$status_b != *4* ]] || close=$((close + 1))
	holders=$(on target holders)
	[ "$holders" = "$winner:2" ] && return
	echo "a: $status_a: $output_a; b: $status_b: $output_b; keys: $holders"
	return 1
}
mkfifo "$work/nap"
exec {nap_fd}<>"$work/nap"
declare -A wins=([a]=0 [b]=0) ids=([a]=1 [b]=2)
winner=a loser=b close=0
for ((round = 0; round < rounds; round++)); do
	race >"$work/race" || { not_ok "round $round: the same node wins on all LUNs" "$(tr '\n' ' ' <"$work/race")"; break; }
	wins[$winner]=$((wins[$winner] + 1))
	on $loser pr unfence --all --without-reboot >"$work/race" ||
		{ not_ok "round $round: node $loser rejoins" "$(tr '\n' ' ' <"$work/race") $(on $loser pr status)"; break; }
done
equals "every round has one winner on all LUNs" "$round" "$rounds"
at_least "node a wins at least one round" "${wins[a]}" 1
at_least "node b wins at least one round" "${wins[b]}" 1
echo "$round rounds: node a won ${wins[a]}, node b won ${wins[b]}; the loser was fenced during its own request in $close" >&2
check "node a is joined after the last round" all_are a joined 2
held_by "both nodes are registered on all LUNs" a:2 b:2
end_guests
