#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# istgt confuses the keys of different nodes, so a join and a fence need the administrator's consent.
# It also does not respond for more than path-timeout while it resets a LUN. A fence must succeed anyway.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
needs istgt jq qemu-io

truncate -s 16M "$work/disk"
istgt_portals=2 start_istgt "$work/disk" || exit 1
start_node a 1
start_node b 2
# The victim registers last, because a preempt on istgt changes the keys of all later registrations.
for node in a b; do
	check "node $node discovers the target" on $node ctl portal add "127.0.0.1:${istgt_ports[0]}"
	check "node $node logs in" on $node ctl login "$istgt_iqn"
	map=$(on $node maps)
	refused "node $node cannot join" isolates-keys 7 on $node pr join "$map"
	check "node $node joins by force" on $node pr join "$map" --force
done
shared=$(on a map_field "$map" wwid)
refused "monitor fails" isolates-keys 1 agent a monitor
refused "the fence fails" isolates-keys 1 agent a off b
mkdir "$work/a/devices.d"
printf '[device "FreeBSD/*"]\nquirks = isolates-keys\n' >"$work/a/devices.d/istgt.conf"
on a ctl reload >&2
check "with isolates-keys, monitor succeeds" agent a monitor
expected_failure "a preempt on istgt removes only one of two adjacent registrations" "has a key again" \
	check "with isolates-keys, the first fence succeeds" agent a off b
# During a reset, istgt itself closes the initiator's other connection.
at_most "the connection that sent the reset is kept" "$(on a ctl session list --json | jq '[.sessions[].drops] | add')" 1
check "with isolates-keys, a repeated fence succeeds" agent a off b || exit
lun=$(on a map_field "$map" 'wwid[-2:]')
cannot_write "node b cannot write" b "$lun"
check "node a can write" writes a "$lun"
end_nodes a b
