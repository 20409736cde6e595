#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests explicit ALUA, where a LUN changes its active port group only on request: failover and failback under
# I/O, rejected or lost commands, unacknowledged writes, a restart, and two nodes that need different groups.
# Group 1 is preferred and is reached through proxy path p0; group 2 is reached through p1.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
. "$(dirname "$0")/../lib/reservations.sh"
needs fio jq python3 qemu-io

configure() { # NAME [LINE…]: LINEs go into [map]
	mkdir -p "$work"
	start_pathd - <<-CONF
	[initiator]
	name = iqn.2026-01.org.example:$1
	[session]
	path-timeout = 30000
	reinstate-timeout = 1500
	reconnect-max = 200
	[map]
	marginal-failures = 0
	verify-interval = 200
	alua-delay = 200
	$(printf '%s\n' "${@:2}")
	CONF
}
switches() { sed -n 's/^switch to \(.\) by \(.\) .*/\2>\1/p' "$work/scripted.log" | paste -sd' '; }
forget() { : >"$work/scripted.log"; }
path_of() { ctl path list --json | jq -r ".paths[] | select(.portal == \"127.0.0.1:${proxy_ports[$1 - 1]}\") | .$2"; } # GROUP FIELD
is_in() { [ "$(path_of "$1" in_use)" = true ]; }          # GROUP: its path handles the I/O
stands_by() { [ "$(path_of "$1" state)" = standby ]; }    # GROUP
rests_in() { is_in "$1" && stands_by $((3 - $1)); }       # GROUP
cut_off() { proxy "p$(($1 - 1))" down >/dev/null; }       # GROUP
mend() { proxy "p$(($1 - 1))" pass >/dev/null; }          # GROUP
io() { timeout 120 qemu-io -f raw -c "$1" "$(uri "$map")" | tee /dev/stderr | { ! grep -q failed; }; }
mark() { events_after=$(ctl status --json | jq .last_event); }

scripted_portals=2 start_scripted --lun 0=unit-a,33554432 --tag-per-portal \
	--set tpgs=2 --set 'alua={"1": 128, "2": 2}' || exit 1
start_proxy "${scripted_ports[@]}" || exit 1
configure a "no-path = fail"
check "attach" attach "${proxy_ports[0]}"
check "one path carries I/O, and one stands by" wait_until 30 rests_in 1

# ---- failover and failback ----

light_traffic 600 || exit 1
cut_off 1
check "failover: the group that stood by is made active" wait_until 30 is_in 2
mend 1
check "failback: the preferred group gets the unit back" wait_until 30 rests_in 1
equals "with one command each" "$(switches)" "a>2 a>1"
check "events tell of it" wait_until 30 has_event port-group-switched "port group 1"

forget
scripted set transition_ms 1000 >/dev/null
check "map switch: succeeds with a transition" ctl map switch "$map" "$(path_of 2 id)"
check "map switch: returns after the transition" said 1 "^transition to 2 finished"
check "map switch: the unit is there" wait_until 30 rests_in 2
scripted unset transition_ms >/dev/null
check "map switch: again" ctl map switch "$map" "$(path_of 2 id)"
scripted fault 0 a4 1 02 4 67 0a >/dev/null
fails_with "map switch: a refusal is told" 'failed:port group 1.*67' ctl map switch "$map"
check "map switch: to the preferred group" ctl map switch "$map"
equals "map switch: nothing is sent that is not needed" "$(switches)" "a>2 a>1"
scripted once lost-switch >/dev/null
check "map switch: an answer that is lost is no failure" ctl map switch "$map" "$(path_of 2 id)"
check "map switch: its path is back" wait_until 30 rests_in 2
check "map switch: and the way home" ctl map switch "$map"
fails_with "map switch: a path that is not there" no-path:9:9 ctl map switch "$map" 9:9
stop_traffic "no I/O error, though no-path is fail"

# ---- the switch command is rejected or lost ----

forget
check "failback by hand" ctl map set "$map" --failback manual --no-path queue
light_traffic 600 || exit 1
scripted fault 0 a4 -1 02 4 67 0a >/dev/null
cut_off 1
check "refused: the status tells" wait_until 30 has_problem port-group-switch-failed "port group 2"
scripted once lost-switch >/dev/null
scripted heal 0 >/dev/null
check "refused, then lost: the unit is there" wait_until 60 is_in 2
mend 1
check "the other path is back" wait_until 30 rests_in 2
check "the status is in order" wait_until 30 ctl status --check
stop_traffic "refused, then lost: no I/O error"
equals "lost but carried out: not sent again" "$(switches)" "a>2"

# ---- unacknowledged writes ----

check "home again" ctl map switch "$map"
equals "failback manual: only by command" "$(switches)" "a>2 a>1"
check "it is there" wait_until 30 rests_in 1
forget
mark
scripted set note true >/dev/null
scripted portal "${scripted_ports[0]}" hold true >/dev/null
io "write -P 17 1M 4k" 2>"$work/write.out" &
writer=$!
targets_pids+=("$writer")
check "lost writes: the old group has taken one in" wait_until 30 said 1 "^kept 0 2048"
cut_off 1
wait "$writer"
equals "lost writes: it ends well" $? 0
check "lost writes: the switch is told" wait_until 30 has_event port-group-switched
equals "lost writes: no switch while they are waited for" \
	"$(ctl events --past --after "$events_after" --json |
		grep -oE 'write-drain-timeout|port-group-switched' | paste -sd,)" "write-drain-timeout,port-group-switched"
check "lost writes: newer data" io "write -P 34 1M 4k"
scripted portal "${scripted_ports[0]}" hold false >/dev/null
check "lost writes: the newer data stays" io "read -P 34 1M 4k"
scripted unset note >/dev/null
mend 1

# ---- restarts ----

forget
check "a persistent login" ctl login "$attach_target" --persistent
check "both paths are there" wait_until 30 rests_in 2
kill_pathd
cut_off 2
configure a
check "restart: the standby path comes first" wait_until 30 stands_by 1
nap 0.6 # three times alua-delay
mend 2
check "restart: then the active one" wait_until 30 rests_in 2
equals "restart: the unit stays where it is" "$(switches)" ""
end_pathd
configure a "alua-switch = no"
check "alua-switch = no" wait_until 30 rests_in 2
cut_off 2
check "alua-switch = no: no path is usable" wait_until 30 map_is paths_usable 0
nap 0.6
equals "alua-switch = no: the unit is left alone" "$(switches)" ""
check_json "map switch: not through a path that is down" 1 '.parameters.code == 107' ctl map switch "$map" "$(path_of 2 id)" # ENOTCONN
check "alua-switch = no: a command switches it" ctl map switch "$map"
mend 2
end_pathd

# ---- two nodes: b has no path to the preferred group ----

configure a
pid_a=$pathd_pid
check "node a has both groups" wait_until 30 rests_in 1
check "and fails back" ctl map set "$map" --failback immediate
cut_off 1
check "node a fails over" wait_until 30 is_in 2
on b configure b
pid_b=$pathd_pid pathd_pid=$pid_a
check "node b has one" on b ctl login "$attach_target" --unlisted --portal "127.0.0.1:${scripted_ports[1]}"
check "node b uses it" on b wait_until 30 map_is paths_usable 1
forget
light_traffic 600 || exit 1
mend 1
check "two nodes: b undoes the failback of a" wait_until 30 said 1 "^switch to 2 by b"
check "two nodes: a follows" wait_until 30 rests_in 2
nap 2 # twice the failback time
# If node a is too slow to see its failback complete, it retries the failback.
check "two nodes: and leaves it there" grep -xE "a>1 b>2( a>1( b>2)?){0,2}" <<<"$(switches)"
stop_traffic "two nodes: no I/O error"

forget
cut_off 2
yields() { on "${1/a/.}" has_problem port-group-contended; } # NODE
one_yields() { yields b || yields a; }
check "no group in common: one node gives way, and says so" wait_until 60 one_yields
if yields b >/dev/null; then
	winner=. loser=b winner_pid=$pid_a loser_pid=$pid_b
else
	winner=b loser=. winner_pid=$pid_b loser_pid=$pid_a
fi
count=$(switches | wc -w)
check "no group in common: the other has the unit" on $winner wait_until 30 map_is paths_usable 1
nap 1.6 # twice the longest backoff
equals "no group in common: and keeps it" "$(switches | wc -w)" "$count"
# Otherwise this node could switch the LUN back before a slow node has seen its own switch.
pathd_pid=$winner_pid
end_pathd
pathd_pid=$loser_pid
check "no group in common: a command takes it" on $loser ctl map switch "$map"
end_pathd

# ---- a map that is removed ----

scripted set alua '{"1": 130, "2": 2}' >/dev/null
scripted fault 0 a4 -1 02 4 67 0a >/dev/null
mend 2
configure a
check "all stand by, and the unit refuses" wait_until 30 has_problem port-group-switch-failed
check "its map is removed" ctl map remove "$map"
asks_no_more() { # 19 is ENODEV
	json_matches 0 'any(.problems[]; .code == 19)' ctl status && [ "$(problem_count port-group-switch-failed)" = 0 ]
}
check "the status does not say that it is asked still" wait_until 30 asks_no_more
end_pathd
scripted heal 0 >/dev/null

# ---- a LUN without explicit ALUA ----

scripted set tpgs 1 >/dev/null
scripted set alua '{"1": 0, "2": 2}' >/dev/null
configure a
check "implicit only" wait_until 30 rests_in 1
fails_with "map switch: not without explicit ALUA" not-supported \
	ctl map switch "$map" "$(path_of 2 id)"
