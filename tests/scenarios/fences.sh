#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests fencing in a realistic cluster: one target is unavailable, one LUN belongs to another cluster, and one
# LUN loses its registrations after the fence.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
reservation=yes # the nodes also try to join another cluster's LUN

start_array gone 1 1
start_array used 1 2
start_array other 1 3
start_array theirs 1 4
cluster=112233445566 start_node c 1
arbiter=$(tgt_wwid 21)
start_node a 1
start_node b 2
check "a node of another cluster logs in to its LUN" on c log_in_to theirs
check "the node of the other cluster joins" reaches c joined 41
for node in a b; do
	for array in used gone other theirs; do
		on $node log_in_to $array
	done
	check "node $node joins its cluster's LUNs" reaches $node joined 11 21 31
	check "node $node does not join the other cluster's LUN" reaches $node foreign 41
done

# ---- a target is unavailable ----

end_spawned "$pid_gone" KILL
on a ctl pr fence 2 --all >"$work/order.out" 2>&1 &
request_pid=$!
check "one target unavailable: node b is fenced on the reachable LUNs" reaches b fenced 21 31
check "one target unavailable: pr fence still waits for its LUN" kill -0 $request_pid
wait $request_pid
equals "one target unavailable: pr fence exits with status 5 (incomplete)" $? 5
check "pr fence reports the unreachable LUN" grep -q "cannot read the reservation keys: no path is responding" "$work/order.out"
check "pr fence reports the key on the other cluster's LUN" grep -q "may be using the key 1122334455660001" "$work/order.out"
check "node a logs out of the unavailable target" on a ctl logout iqn.2026-01.org.example:gone
exits "that key still fails the fence" 5 on a pr fence 2 --all
on a ctl pr fence 2 --all --force >"$work/order.out" 2>&1
check "a forced fence skips the other cluster's LUN" grep -q "skipped because this node is not registered: foreign" "$work/order.out"
printf '[map %s]\nreservation = no\n' "$(tgt_wwid 41)" >>"$work/a/pathd.conf"
check "node a stops using reservations on that LUN" on a ctl reload
exits "pr fence succeeds after the logout and the reload" 0 on a pr fence 2 --all

# ---- a LUN loses its registrations before the fenced node has noticed the fence on it ----

exits "node b is unfenced by naming one LUN" 0 on b pr unfence "$(map_of b 31)" --without-reboot
check "node b has joined the arbiter too" has_state b joined 21 31
kill -STOP "$pid_b"
exits "node b is fenced by naming one LUN while it is stopped" 0 on a pr fence 2 "$(map_of a 31)"
equals "the fence has removed the key from the arbiter too" "$(nodes_on a 21), $(nodes_on a 31)" "1, 1"
restart_array other 1 3
check "node a registers on the restarted target without a command" wait_until 3 eval \
	'[ "$(lun_query a 31 "[.state, .generation] | join(\" \")")" = "joined 1" ]'
check "node a can write" writes a 31
kill -CONT "$pid_b"
check "node b is fenced on both LUNs" reaches b fenced 21 31
cannot_write "node b cannot write to the restarted target" b 31
equals "only node a is registered on the restarted target" "$(reread_nodes_on a 31)" 1
end_nodes a b c
