#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# An array listed in optional-for-fencing fails and a node is fenced without it. When the array returns, a third
# node detects it first.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/reservations.sh"
. "$(dirname "$0")/../lib/nodes.sh"
needs jq

has_joined() { [ "$(ctl pr status --json | jq '[.reservations[] | select(.state == "joined")] | length')" = 3 ]; }
reasons() { ctl pr status "$mirror" --json | jq -r '.reservations[0] | "\(.reason) \(.missing) \([.paths[].admitted] | join(" "))"'; }
reasons_match() { [[ $(reasons) == $1 ]]; } # PATTERN

start_array decides 2 f
start_array mirror 1 1
for node in a b c; do
	start_node $node $((++id)) 'optional-for-fencing = iqn.2026-01.org.example:mirror'
done
for node in a b c; do
	on $node log_in_to decides
	on $node log_in_to mirror
	check "node $node joins all LUNs" on $node wait_until 30 has_joined
done
mirror=$(on c ctl map list --json | jq -r '.maps[] | select(.identity | endswith("11")) | .name')

kill -STOP "$pid_mirror"
check "the stopped array is reported as missing" on c wait_until 20 reasons_match '* true false'
exits "pr fence succeeds without the optional array" 0 on a pr fence 2 --all
kill -STOP "$pid_a" "$pid_b"
kill -CONT "$pid_mirror"
check "the recovered array is not used while the fenced node is registered on it" on c wait_until 30 reasons_match 'not used until node 2 registers* false false'
exits "a third node can complete the fence on the recovered array" 0 on c pr fence 2 "$mirror"
check "the recovered array is used after the fence" on c wait_until 20 reasons_match ' false true'
kill -CONT "$pid_a" "$pid_b"
check "node b is fenced on all LUNs" on b wait_until 20 eval '[ "$(ctl pr status --json | jq "[.reservations[] | select(.state == \"fenced\")] | length")" = 3 ]'
for node in a b c; do
	end_node $node
done
