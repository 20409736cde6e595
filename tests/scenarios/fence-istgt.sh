#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# istgt confuses the keys of different nodes, so a second node and a fence need the administrator's consent.
# It also does not respond for more than path-timeout while it resets a LUN. A fence must succeed anyway.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
needs istgt jq qemu-io

truncate -s 16M "$work/disk"
istgt_portals=2 start_istgt "$work/disk" || exit 1
start_node a 1
start_node b 2
is_joined() { ctl pr status --json | jq -e '.reservations[0].state == "joined"'; }
for node in a b; do
	check "node $node discovers the target" on $node ctl portal add "127.0.0.1:${istgt_ports[0]}"
	check "node $node logs in" on $node ctl login "$istgt_iqn"
	[ $node != a ] || check "the LUN becomes a cluster disk" on a pr join "$(on a maps)"
	if [ $node = b ]; then
		refused "a second node cannot join" isolates-keys 8 on b ctl pr join "$(on b maps)"
		check "a forced join succeeds" on b ctl pr join "$(on b maps)" --force
	fi
	check "node $node joins" on $node wait_until 10 is_joined
done
map=$(on a maps)
for node in a b; do
	check "node $node uses the LUN as its arbiter" set_arbiter $node "$(on a map_field "$map" wwid)"
done
refused "monitor fails" isolates-keys 1 agent a monitor
mkdir "$work/a/devices.d"
printf '[device "FreeBSD/*"]\nquirks = isolates-keys\n' >"$work/a/devices.d/istgt.conf"
on a ctl reload >&2
check "node a reads the keys" on a ctl pr verify "$map"
check "the fence succeeds" agent a off b
# During a reset, istgt itself closes the initiator's other connection.
at_most "the connection that sent the reset is kept" "$(on a ctl session list --json | jq '[.sessions[].drops] | add')" 1
end_nodes a b
