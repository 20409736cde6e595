#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs Debian's unchanged fence_mpath with pathd-mpathpersist. Node b has no block device, so it sends the agent's
# commands directly.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
. "$kernel_lib/caller-key.sh"
needs fence_mpath

agent() { # ACTION KEY
	fence_mpath --action="$1" --plug="$2" --devices="/dev/mapper/$map" --store-path=/run/cluster \
		--mpathpersist-path="$scenario_build/tools/pathd-mpathpersist"
}

start_two_hosts
exits "status is off before the unfence" 2 agent status 1
check "the agent unfences node a" agent on 1
check "the key is on both paths" has_registrations a 2
check "the LUN is reserved" eval 'persist -i -r | grep "registrants only"'
check "status is on" agent status 1
check "monitor succeeds" agent monitor 1
check "node b registers" on b persist -o -G -S 2
check "node b can write" engine_write

fault refuse on 2
check "a path fails" wait_until 60 has_active "$map" 1
check "the agent fences node b" agent off 2
fault refuse off 2
check "node a has both paths again" wait_until 60 has_active "$map" 2
check "node b has both paths again" on b wait_until 60 has_usable "$map" 2
intact equals "only node a is registered" "$(listed_keys)" "0x1 0x1"
fatal_on_success refused "node b cannot write" "failed" 1 engine_write
check "node a can write" write 50

check "node b registers again" on b persist -o -G -S 2
check "node b fences node a" on b persist -o -A -T 5 -K 2 -S 1
fatal_on_success refused "node a cannot write" "Invalid exchange" 1 write
exits "status is off after the fence" 2 agent status 1
check "the agent unfences node a again" agent on 1
check "node a can write again" write 50
end_node b
