#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# SPDK can give a member's stale registration to a new session of another node, so a join and a fence need the
# administrator's consent.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
. "$(dirname "$0")/scripted.bash"

scripted_portals=2 start_scripted --profile spdk || exit 1
start_node a 1
start_node b 2
for node in a b; do
	check "node $node logs in" on $node attach "${scripted_ports[0]}" || exit
	on $node wait_until 3 has_usable "$map" 2
	refused "node $node cannot join" isolates-keys 7 on $node pr join "$map"
	check "node $node joins by force" on $node pr join "$map" --force
done
shared=$(on a map_field "$map" wwid) lun=${shared: -2}
equals "the status has one warning" "$(on a problem_count fence-unreliable isolates-keys)" 1
check_json "the LUN is not covered" 0 'all(.reservations[]; .covered | not)' on a pr status
refused "monitor fails" isolates-keys 1 agent a monitor
refused "an unfence fails" isolates-keys 1 agent a on a
refused "the fence fails" isolates-keys 1 agent a off b
equals "it has removed no key" "$(scripted_keys 0)" 1,1,2,2

scripted set inherited_key "$(printf %u 0xaabbccccbbaa0002)" >&2
logins=$(logins)
on a ctl session drop 1 >&2
wait_until 3 target_log_has $((logins + 1)) ^login
check "a path that inherits the key of node b is registered again" on a wait_until 3 has_registered 2
scripted unset inherited_key >&2
equals "it has the key of node a" "$(scripted_keys 0)" 1,1,1,2,2
check "node b is still a member" writes b "$lun"

check "a forced fence succeeds" on a pr fence b --force
refused "the agent does not report node b as off" isolates-keys 1 agent a status b
for node in a b; do
	mkdir "$work/$node/devices.d"
	printf '[device "INTEL/*"]\nquirks = isolates-keys\n' >"$work/$node/devices.d/spdk.conf"
	on $node ctl reload >&2
done
check "with isolates-keys, node b is unfenced" unfence_now b
check "with isolates-keys, monitor succeeds" agent a monitor
check "with isolates-keys, the fence succeeds" agent a off b
equals "with isolates-keys, the status has no warning" "$(on a problem_count fence-unreliable)" 0
cannot_write "node b cannot write" b "$lun"
check "node a can write" writes a "$lun"
end_nodes a b
