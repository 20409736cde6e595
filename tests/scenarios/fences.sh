#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests fencing in a realistic cluster: one target is unavailable, one LUN belongs to another cluster, and one
# LUN loses its registrations after the fence.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/reservations.sh"
. "$(dirname "$0")/../lib/nodes.sh"
needs jq

states() { ctl pr status --json | jq -r --arg of "$1" '[.reservations[] | select(.identity | endswith($of)) | .state] | join(" ")'; } # DIGITS
map_of() { ctl map list --json | jq -r --arg of "$1" '.maps[] | select(.identity | endswith($of)) | .name'; } # DIGITS
are() { [ "$(states "$1")" = "$2" ]; } # DIGITS STATE

start_array gone 1 1
start_array used 1 2
start_array other 1 3
start_array theirs 1 4
start_node a 1
start_node b 2 'rejoin = yes'
cluster=112233445566 start_node c 1
check "another cluster has its unit" on c log_in_to theirs
for node in a b; do
	for array in gone used other theirs; do
		on $node log_in_to $array
	done
	for unit in 11 21 31; do
		check "$node has joined unit $unit" on $node wait_until 20 are $unit joined
	done
	check "$node leaves the others' alone" on $node wait_until 20 are 41 foreign
done

# ---- a target is unavailable ----

end_spawned "$pid_gone" KILL
on a ctl pr fence 2 --all >"$work/order.out" 2>&1 &
order=$!
check "the victim is out of all others" on b wait_until 10 eval 'are 21 fenced && are 31 fenced'
check "while the one that is gone is still waited for" kill -0 $order
wait $order
equals "then the fence is incomplete" $? 5
check "it says which unit it was" grep -q "cannot be read: no path answers" "$work/order.out"
check "and that the others' does not matter" grep -q "not touched, as this node is not in: foreign" "$work/order.out"

# ---- a LUN loses its registrations before the fenced node has noticed the fence on it ----

for unit in 21 31; do
	exits "b is let in again to unit $unit" 0 on b pr unfence "$(on b map_of $unit)"
done
kill -STOP "$pid_b"
for unit in 21 31; do
	exits "it hangs, and is fenced on unit $unit" 0 on a pr fence 2 "$(on a map_of $unit)"
done
restart_array other 1 3
kill -CONT "$pid_b"
check "the other node knows it" on a wait_until 30 are 31 lost
check "its status says what to do" on a json_matches 0 'any(.problems[]; .hint | contains("pathctl pr join --all"))' ctl status
check "the victim, too" on b wait_until 30 are 31 lost
check "it is fenced on the other" on b wait_until 10 are 21 fenced
nap 5 # a rejoin would happen after two checks, one second apart
check "so it does not come back by itself, with rejoin either" on b are 31 lost
exits "who is not joins" 0 on a pr join "$(on a map_of 31)"
check "it is in" on a wait_until 10 are 31 joined
end_node a
end_node b
end_node c
