#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# SPDK can give a member's stale registration to a new session of another node, so a fence must not succeed.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
. "$(dirname "$0")/scripted.bash"
needs python3

has_admitted() { ctl pr status --json | jq -e "[.reservations[].paths[] | select(.admitted)] | length == $1"; }
lacks_node_2() { scripted keys "$1" | grep -E 'nodes=[1,]+ at'; } # LUN
has_node_3() { scripted keys 0 | grep -E 'nodes=[0-9,]*3'; }
write_map() { timeout 60 qemu-io -f raw -c 'write 0 4k' "$(uri "$map")"; }

scripted_portals=2 start_scripted --profile spdk --lun 0=arbiter,1048576 --lun 1=data,1048576 || exit 1
reservation=yes
start_node a 1
start_node b 2
for node in a b; do
	on $node ctl portal add "127.0.0.1:${scripted_ports[0]}" >&2
	on $node ctl login "$attach_target" >&2
	check "node $node joins" on $node wait_until 20 has_admitted 4
	map=$(on a maps | head -1)
	check "node $node gets an arbiter" set_arbiter $node "$(on a map_field "$map" wwid)"
done
refused "a join warns" "warning: fences fail" 0 on a ctl pr join --all
equals "the status has one warning" "$(on a problem_count fence-unreliable isolates-keys)" 1
check_json "no LUN is covered" 0 'all(.reservations[]; .covered | not)' on a ctl pr status
refused "monitor fails" isolates-keys 1 agent a monitor

scripted set inherited_key "$(printf %u 0xaabbccccbbaa0002)" >&2
on a ctl session drop 1 >&2
check "the status names the remedy for an inherited key" on a wait_until 20 has_problem path-not-registered 'pr unfence --all'
check "the node writes on its other path" on a write_map
check "the remedy succeeds" on a ctl pr unfence --all
check "all paths are registered again" on a wait_until 20 has_admitted 4
equals "the status no longer has the problem" "$(on a problem_count path-not-registered)" 0
check "the owner of that key is still a member" on b ctl pr verify --all

# Node 3 is disconnected, and each of the other nodes has got one of its two registrations.
scripted set inherited_key "$(printf %u 0xaabbccccbbaa0003)" >&2
for node in a b; do
	on $node ctl session drop 1 >&2
	check "node $node gets a key of node 3" on $node wait_until 20 has_problem path-not-registered
done
scripted set slow_opcode_action 6 >&2 # REGISTER AND IGNORE EXISTING KEY
scripted set slow_opcode_ms 2000 >&2
scripted set slow_opcode $((0x5f)) >&2
check "node 3 is a member" has_node_3
on a ctl pr unfence "$map" >&2 &
on b ctl pr unfence "$map" >&2
wait $!
expected_failure "concurrent unfences can replace all keys of a disconnected node" check "node 3 is still a member" has_node_3
scripted set slow_opcode_ms 0 >&2

refused "the fence fails" isolates-keys 1 agent a off b
for lun in 0 1; do
	check "the failed fence has removed the keys from LUN $lun" lacks_node_2 $lun
done
refused "the agent does not report the node as off" "without a key" 1 agent a status b
check "the survivor writes" on a write_map
check "a forced fence succeeds" on a ctl pr fence 2 --all --force

mkdir "$work/a/devices.d"
printf '[device "INTEL/*"]\nquirks = isolates-keys\n' >"$work/a/devices.d/spdk.conf"
on a ctl reload >&2
check "with isolates-keys, monitor succeeds" agent a monitor
check "with isolates-keys, the fence succeeds" agent a off b
equals "with isolates-keys, the status has no warning" "$(on a problem_count fence-unreliable)" 0
end_nodes a b
