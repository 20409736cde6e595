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
path-timeout = 10000
[map]
marginal-failures = 3
marginal-window = 20000
marginal-hold = 15000
CONF
check "attach" attach "$steady"
check "two paths" wait_until 5 has_usable "$map" 2
in_use() { # PORT: succeeds if that path handles I/O of the map
	local before
	before=$(done_by "$1")
	sleep 0.5
	[ "$(done_by "$1")" -gt "$before" ]
}
done_by() { ctl path list --json | jq ".paths[] | select(.portal == \"127.0.0.1:$1\") | .stats | .reads + .writes"; }
carries_nothing() { ! in_use "$1"; }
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
check "two failures: still used" path_state_is "$flapping" up
check "two failures: it carries I/O" in_use "$flapping"
held=$(epoch_ms) # take the time first, because detecting the failure can take arbitrarily long
flap "$flapping" 1
check "three failures: marginal" wait_until 2 path_state_is "$flapping" marginal
check "and which option does that" eval 'ctl path list --json | grep -q "(marginal-failures)"'
check "a marginal path carries no I/O" wait_until 2 carries_nothing "$flapping"
equals "the map is served by the other" "$(usable_paths "$map")" 1

scripted set login stall >/dev/null
scripted reset "$steady" >/dev/null
check "it is the last: it is used though marginal" wait_until 2 in_use "$flapping"
scripted set login normal >/dev/null
check "the other is back" wait_until 6 path_state_is "$steady" up
check "and takes the I/O alone again" wait_until 2 carries_nothing "$flapping"
check "when its time is over it is up" wait_until 18 path_state_is "$flapping" up
at_least "not before its time (ms)" $(($(epoch_ms) - held)) 14990
check "and carries I/O" in_use "$flapping"
stop_traffic "no I/O error through all of it"

flap "$steady" 3
check "the flapping one is held back again" wait_until 2 path_state_is "$steady" marginal
check "the administrator lets it in at once" ctl path reinstate \
	"$(ctl path list --json | jq -r ".paths[] | select(.portal == \"127.0.0.1:$steady\") | .name")"
check "reinstated: up" wait_until 2 path_state_is "$steady" up
