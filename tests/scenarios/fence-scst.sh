#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# SCST deadlocks if a login meets a PREEMPT AND ABORT, so a fence first lets the reconnects after an outage finish.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
. "$(dirname "$0")/scripted.bash"

scripted_portals=2 start_scripted --profile scst || exit 1
start_node a 1
start_node b 2
for node in a b; do
	check "node $node logs in" on $node attach "${scripted_ports[0]}" || exit
	on $node wait_until 3 has_usable "$map" 2
	check "node $node joins" on $node pr join "$map"
done
check_json "the LUN has the quirk" 0 '.reservations[0].settings.preempt_can_hang' on a pr status

shared=$(on a map_field "$map" wwid) start_ms=$(epoch_ms)
check "the fence succeeds" agent a off b
at_least "it has waited 500 ms for reconnects" $(($(epoch_ms) - start_ms)) 500
equals "only node a has a key" "$(scripted_keys 0)" 1,1
end_nodes a b
