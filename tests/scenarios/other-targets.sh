#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests behaviours of SCST, SPDK and jSCSI: their registrations after a login, their default identifiers, and a
# missing underflow bit. Also tests targets that ignore a reservation command.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs jq python3 qemu-io

writes() { timeout 60 qemu-io -f raw -c 'write 0 4k' -c 'write 4k 4k' "$(uri "$map")"; }
has_admitted() { ctl pr status "$map" --json | jq -e "[.reservations[0].paths[] | select(.admitted)] | length == $1"; }
has_new_map() { map=$(maps | grep -vxF "${old_maps:-none}") && has_usable "$map" 2; }
has_logged_in_again() { target_log_has $((old_logins + 1)) '^login '; }
add_server() { # NAME OPTION...: sets $map; earlier servers keep running
	old_maps=$(maps)
	scripted_portals=2 start_scripted --name "$attach_target-$1" "${@:2}" || exit 1
	ctl portal add "127.0.0.1:${scripted_ports[0]}" >&2
	ctl login "$attach_target-$1" >&2
	check "$1: the LUN gets its own map with two paths" wait_until 20 has_new_map || exit 1
}

add_faulty_server() { add_server "$1" --lun "0=$1,1048576" --set reservations=standard --set "$2=true"; } # NAME SCRIPT-KEY
count_commands() { scripted counts | grep -oP "'out$1': \K\d+"; } # SERVICE-ACTION

echo "1 a" >"$work/nodes"
start_pathd - <<CONF
[map]
policy = round-robin
[reservation]
cluster-id = aabbccccbbaa
node-id = 1
[device "INTEL/*"]
quirks = isolates-keys
CONF

for profile in scst spdk; do
	add_server $profile --profile $profile
	check "$profile: the node joins" ctl pr join "$map"
	for port in "${scripted_ports[@]}"; do
		old_logins=$(logins)
		scripted reset "$port" >/dev/null
		check "$profile: a session logs in again" wait_until 20 has_logged_in_again
		check "$profile: both paths are registered" wait_until 20 has_admitted 2
		check "$profile: the node writes" writes
	done
	wwid=$(map_field "$map" wwid)
	add_server second-$profile --profile $profile
	check "$profile: both servers report the same WWID" grep "^$wwid." <(map_field "$map" wwid)
done

add_server no-underflow-bit --set no_underflow=true
check "no-underflow-bit: the map accepts writes" writes

add_faulty_server ignored-reserve ignore_reserve
refused "ignored-reserve: the join fails" "no reservation after RESERVE" 0 eval '! ctl pr join "$map"'
at_most "ignored-reserve: RESERVE commands" "$(count_commands 1)" 50
check "ignored-reserve: the status has the problem" wait_until 2 has_problem reservation-pending
scripted unset ignore_reserve >&2
check "ignored-reserve: the join succeeds after a repair" ctl pr join "$map"
equals "ignored-reserve: the status no longer has the problem" "$(problem_count reservation-pending)" 0

add_faulty_server ignored-register ignore_register
refused "ignored-register: the join fails" "key" 0 eval '! ctl pr join "$map"'
at_most "ignored-register: REGISTER commands" "$(count_commands 0)" 50
equals "ignored-register: the map is no cluster disk" "$(ctl pr status "$map" --json | jq -r '.reservations[0].state')" off
