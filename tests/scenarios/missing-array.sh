#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# An array listed in optional-for-fencing fails and a node is fenced without it. When the array returns, a third
# node detects it first.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"

is_missing() { [ "$(lun_query "$1" 11 .missing)" = true ]; } # NODE

start_array required 2 f
start_array mirror 1 1
arbiter=$(tgt_wwid f1)
for node in a b c; do
	start_node $node $((++id)) 'optional-for-fencing = iqn.2026-01.org.example:mirror'
	on $node log_in_to required
	on $node log_in_to mirror
	[ $node != a ] || join_luns a f2 11
	check "node $node joins all LUNs" reaches $node joined f1 f2 11
done

kill -STOP "$pid_mirror"
check "the stopped array is reported as missing" wait_until 20 is_missing c
exits "pr fence succeeds without the optional array" 0 on a pr fence 2 --all
kill -STOP "$pid_a" "$pid_b"
kill -CONT "$pid_mirror"
check "the third node writes to the recovered array" writes c 11
equals "the third node has removed the key of the fenced node first" "$(nodes_on c 11)" "1 3"
check "an event reports the removal" on c has_event fenced-node-registered
kill -CONT "$pid_a" "$pid_b"
check "node b is fenced on all LUNs" reaches b fenced f1 f2 11
cannot_write "node b cannot write to the recovered array" b 11
check "node a uses the recovered array" writes a 11
end_nodes a b c
