#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Two nodes fence each other at the same time, and then three nodes in a circle. In each round, at least one
# node must keep all its keys, and each node that has lost a key must reboot.
. "$(dirname "$0")/lib.sh" "$@"
rounds=${PATHD_RACES:-50}
# The head start of one node is about as long as it takes to start pathctl and read the keys.
head_start_ms=300
[ "$KERNEL" != uml ] || head_start_ms=80

cluster_limit=$((300 + rounds * 25)) # each fence waits 8 s on LIO
start_cluster
RANDOM=${PATHD_TEST_SEED:-1}
mkfifo "$work/nap"
exec {nap_fd}<>"$work/nap"
declare -A status=() wins=([a]=0 [b]=0 [c]=0)

# Each node fences the next one. A random node starts.
start_fences() { # NODE…
	local nodes=("$@") first=$((RANDOM % $#)) i pause
	for ((i = first; i < first + $#; i++)); do
		guest_send "${nodes[i % $#]}" pr fence "${nodes[(i + 1) % $#]}"
		pause=$((1000 + RANDOM % head_start_ms * (RANDOM % 2)))
		read -r -t "0.${pause:1}" -u "$nap_fd" _
	done
}
has_all_keys() { # NODE: in $holders, which lists each LUN only if they differ
	[[ $holders == *,* ]] || { [[ $holders == *$1:2* ]]; return; }
	[[ $holders == *$1:2*,*$1:2*,*$1:2* ]]
}
# A loser exits with status 3 or 4, depending on whether it was fenced before or during its fence.
race() { # NODE…: sets $losers, or prints an error
	local nodes=("$@") i node victim holders
	start_fences "$@"
	for node; do
		guest_reply "$node"
		status[$node]=$?
	done
	holders=$(on target holders) losers=()
	echo "keys: $holders"
	for ((i = 0; i < $#; i++)); do
		node=${nodes[i]} victim=${nodes[(i + 1) % $#]}
		if [ "${status[$node]}" = 0 ] && [[ $holders == *$victim:[12]* ]]; then
			fatal "node $victim has a key after its fence: $holders"
			return 1
		elif has_all_keys "$node"; then
			[ "${status[$node]}" = 0 ] || { echo "node $node has all keys, but its fence has failed"; return 1; }
			wins[$node]=$((wins[$node] + 1))
		else
			[[ ${status[$node]} == [034] ]] || { echo "node $node: exit status ${status[$node]}"; return 1; }
			losers+=("$node")
		fi
	done
	[ ${#losers[@]} -lt $# ] || { echo "no node has all its keys"; return 1; }
}
recover() {
	local node
	for node in "${losers[@]}"; do
		on "$node" pr unfence
		[ $? = 3 ] || { echo "node $node need not reboot"; return 1; }
		on "$node" pr unfence --without-reboot || return
	done
	# A node that is still busy with its unfence would lose the next round too.
	for node in "${losers[@]}"; do on "$node" pr verify || return; done
}
run_races() { # NAME NODE…
	local round
	wins=([a]=0 [b]=0 [c]=0)
	for ((round = 0; round < rounds; round++)); do
		{ race "${@:2}" && recover; } >"$work/race" ||
			{ not_ok "$1: round $round" "$(tr '\n' ' ' <"$work/race")"; break; }
	done
	equals "$1: in every round a node keeps all its keys, and the others must reboot" "$round" "$rounds"
	for node in "${@:2}"; do at_least "$1: node $node survives a round" "${wins[$node]}" 1; done
	echo "$1: in $round rounds, a survived ${wins[a]}, b ${wins[b]} and c ${wins[c]}" >&2
	held_by "$1: all nodes are registered after the last round" a:2 b:2 c:2
}

run_races "two nodes" a b
run_races "three nodes" a b c
for node in a b c; do check "node $node is joined after the last round" all_are $node joined 2; done
end_guests
