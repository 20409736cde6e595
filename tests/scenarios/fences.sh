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
check "a node of another cluster logs in to its LUN" on c log_in_to theirs
for node in a b; do
	for array in gone used other theirs; do
		on $node log_in_to $array
	done
	for lun_id in 11 21 31; do
		check "node $node joins LUN $lun_id" on $node wait_until 20 are $lun_id joined
	done
	check "node $node does not join the other cluster's LUN" on $node wait_until 20 are 41 foreign
done

# ---- a target is unavailable ----

end_spawned "$pid_gone" KILL
on a ctl pr fence 2 --all >"$work/order.out" 2>&1 &
request_pid=$!
check "one target unavailable: node b is fenced on the reachable LUNs" on b wait_until 10 eval 'are 21 fenced && are 31 fenced'
check "one target unavailable: pr fence still waits for its LUN" kill -0 $request_pid
wait $request_pid
equals "one target unavailable: pr fence exits with status 5 (incomplete)" $? 5
check "pr fence reports the unreachable LUN" grep -q "cannot read the reservation keys: no path is responding" "$work/order.out"
check "pr fence reports that it skipped the other cluster's LUN" grep -q "skipped because this node is not registered: foreign" "$work/order.out"

# ---- a LUN loses its registrations before the fenced node has noticed the fence on it ----

for lun_id in 21 31; do
	exits "node b is unfenced on LUN $lun_id" 0 on b pr unfence "$(on b map_of $lun_id)"
done
kill -STOP "$pid_b"
for lun_id in 21 31; do
	exits "node b is fenced on LUN $lun_id while it is stopped" 0 on a pr fence 2 "$(on a map_of $lun_id)"
done
restart_array other 1 3
kill -CONT "$pid_b"
check "node a detects the lost registrations" on a wait_until 30 are 31 lost
check "status on node a suggests pr join --all" on a json_matches 0 'any(.problems[]; .hint | contains("pathctl pr join --all"))' ctl status
check "node b detects the lost registrations" on b wait_until 30 are 31 lost
check "node b detects the fence on the other LUN" on b wait_until 10 are 21 fenced
nap 5 # a rejoin would happen after two checks, one second apart
check "node b, fenced on another LUN, does not rejoin despite rejoin = yes" on b are 31 lost
exits "pr join succeeds on node a, which is not fenced" 0 on a pr join "$(on a map_of 31)"
check "node a is joined again" on a wait_until 10 are 31 joined
end_node a
end_node b
end_node c
