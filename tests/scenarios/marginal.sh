#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A path that fails repeatedly becomes marginal: it is avoided while a better path exists, is used if none
# does, and returns to normal use when its time has expired.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs fio jq python3

scripted_portals=2 start_scripted --lun 0=unit-a,33554432 || exit 1
steady=${scripted_ports[0]} flapping=${scripted_ports[1]}
start_pathd - <<CONF
[session]
path-timeout = 10s
login-timeout = 1s
[map]
quirks = drains-at-barrier
marginal-failures = 3
marginal-hold = 15s
CONF
check "login creates a map" attach "$steady"
check "two paths are usable" wait_until 5 has_usable "$map" 2
check "each portal can confirm a write drain for the other" wait_until 5 portals_are_verified
in_use() { # PORT: succeeds if that path handles I/O of the map
	local before
	before=$(done_by "$1")
	sleep 0.5
	[ "$(done_by "$1")" -gt "$before" ]
}
done_by() { ctl path list --json | jq ".paths[] | select(.portal == \"127.0.0.1:$1\") | .stats | .reads + .writes"; }
is_unused() { ! in_use "$1"; }
flap() { # PORT TIMES
	local before
	for _ in $(seq "$2"); do
		before=$(logins "$1")
		scripted reset "$1" >/dev/null
		wait_until 5 eval '[ "$(logins '"$1"')" -gt '"$before"' ]'
		wait_until 5 eval '[[ "$(path_state '"$1"')" =~ up|marginal ]]'
	done
}

light_traffic 600 || exit 1
flap "$flapping" 2
check "two failures: the path is up" path_state_is "$flapping" up
check "two failures: the path handles I/O" in_use "$flapping"
held=$(epoch_ms) # take the time first, because detecting the failure can take arbitrarily long
flap "$flapping" 1
check "three failures: the path is marginal" wait_until 2 path_state_is "$flapping" marginal
check "path list mentions marginal-failures" eval 'ctl path list --json | grep -q "(marginal-failures)"'
check "a marginal path handles no I/O" wait_until 2 is_unused "$flapping"
equals "only the other path counts as usable" "$(usable_paths "$map")" 1

scripted portal "$steady" login stall >/dev/null
scripted reset "$steady" >/dev/null
check "a marginal path is used if it is the last path" wait_until 2 in_use "$flapping"
scripted portal "$steady" login normal >/dev/null
check "the healthy path recovers" wait_until 6 path_state_is "$steady" up
check "the marginal path is idle again after the healthy path recovers" wait_until 2 is_unused "$flapping"
check "the path is up after marginal-hold" wait_until 18 path_state_is "$flapping" up
at_least "the path stays marginal for marginal-hold (ms)" $(($(epoch_ms) - held)) 14990
check "the path handles I/O after marginal-hold" in_use "$flapping"
stop_traffic "no I/O error while paths flap"

flap "$steady" 3
check "the other path becomes marginal when it flaps" wait_until 2 path_state_is "$steady" marginal
check "path reinstate succeeds on a marginal path" ctl path reinstate \
	"$(ctl path list --json | jq -r ".paths[] | select(.portal == \"127.0.0.1:$steady\") | .name")"
check "the reinstated path is up immediately" wait_until 2 path_state_is "$steady" up
