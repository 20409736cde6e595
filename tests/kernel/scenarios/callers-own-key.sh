#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the caller's key through pathd-mpathpersist, with default settings, on LIO. Node a uses the kernel data
# plane, and node b the engine.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
. "$kernel_lib/caller-key.sh"

degradations() { ctl events --past --json | grep -c '"degraded"'; }
alua() { echo "$2" >"$lio/core/fileio_0/one/alua/g$(($1 % 2))/alua_access_state"; } # PATH STATE
start_two_hosts alua
before=$(degradations)

# ---- registering ----

check "the keys can be read without a registration" persist -i -k
equals "the map has no key" "$(map_field "$map" key_mode)" none
check "the caller's key is accepted" persist -o -I -S 1 -Z
check "the key is on both paths" has_registrations a 2
equals "map show has the key" "$(map_field "$map" caller_key)" 0000000000000001
check "APTPL is active" eval 'persist -i -c | grep "(PTPL_A): 1"'
check "the caller reserves the LUN" persist -o -R -T 5 -K 1
check "the host can write" write 50
equals "READ FULL STATUS lists both paths" "$(persist -i -s | grep -c 'Key = 0x1$')" 2
exits "a wrong key is a conflict" 11 persist -o -L -T 5 -K 9

# ---- changes under I/O ----

start_traffic 600
check "the caller changes its key" persist -o -G -K 1 -S 3
check "the caller preempts its own key" persist -o -P -T 5 -K 3 -S 3
equals "both paths have the new key" "$(listed_keys)" "0x3 0x3"
check "the caller changes to a type that admits one nexus" persist -o -P -T 1 -K 3 -S 3
check "I/O uses only the holder" wait_until 10 has_active "$map" 1
equals "the other path is in standby" "$(ctl path list --json | jq -r '[.paths[].state] | sort | join(" ")')" "standby up"
equals "none of these commands has degraded the map" "$(degradations)" "$before"
holder=$(holder_path)
fault refuse on "$holder"
check "the reservation follows the I/O to the other path" wait_until 60 is_holder_path $((3 - holder))
fault refuse off "$holder"
check "the returning path gets the key" wait_until 60 has_registrations a 2
check "the caller changes back to a shared type" persist -o -P -T 5 -K 3 -S 3
check "both paths are active" wait_until 60 has_active "$map" 2
kill_pathd
start_pathd
check "the key is known after a crash" wait_until 60 eval '[ "$(map_field "$map" key_mode)" = caller ]'
check "I/O continues" io_completes
stop_traffic "no I/O has failed"

# ---- while a path is down ----

holder=$(holder_path)
fault refuse on "$holder"
check "the holder's path fails" wait_until 60 has_active "$map" 1
check "the caller releases the reservation" persist -o -L -T 5 -K 3
check "no reservation is left" eval 'persist -i -r | grep "NO reservation"'
fault refuse off "$holder"
check "the path returns with the key" wait_until 60 eval 'has_active "$map" 2 && has_registrations a 2'
fault refuse on 2
check "a path fails" wait_until 60 has_active "$map" 1
check "the caller unregisters" persist -o -G -K 3 -S 0
fault refuse off 2
check "the path returns" wait_until 60 has_active "$map" 2
equals "the returning path has lost the key" "$(listed_keys)" ""

# ---- another host preempts the key ----

check "node a registers" persist -o -G -S 1
check "node b registers" on b persist -o -G -S 2
check "node b reserves the LUN" on b persist -o -R -T 5 -K 2
fault refuse on 2
check "a path fails" wait_until 60 has_active "$map" 1
check "node b preempts node a" on b persist -o -P -T 5 -K 2 -S 1
kill_pathd
fault refuse off 2
start_pathd
check "both paths are used again" wait_until 60 has_active "$map" 2
intact check "the key is not restored" has_registrations a 0
equals "the key is marked as unregistered" "$(map_field "$map" key_mode)" none
fatal_on_success refused "the application gets the conflict" "Invalid exchange" 1 write
check "the caller registers again" persist -o -G -S 1
check "node a can write again" write 50
check "node b preempts the running node a" on b persist -o -P -T 5 -K 2 -S 1
intact check "a write of node a fails" eval '! write 1'
check "node a no longer shows its key as registered" wait_until 40 eval '[ "$(map_field "$map" key_mode)" = none ]'
check "the caller registers once more" persist -o -G -S 1
check "node b can write" engine_write
check "node a preempts node b" persist -o -P -T 5 -K 1 -S 2
fatal_on_success refused "the engine passes the conflict on" "failed" 1 engine_write
check "node b registers again" on b persist -o -I -S 2
check "node b can write again" engine_write
check "the caller clears all keys" persist -o -C -K 1
equals "no key is left" "$(listed_keys)" ""

# ---- a controller failover: the holder's port stays logged in, but is unavailable ----

on_node() { if [ "$1" = a ]; then "${@:2}"; else on "$@"; fi; } # NODE COMMAND…
fence_after_failover() { # NODE VICTIM
	check "node $1 reserves the LUN before a failover" on_node "$1" eval 'persist -o -I -S 1 && persist -o -R -T 5 -K 1'
	holder=$(holder_path)
	alua "$holder" 3
	check "node $2 reads the keys without a registration" on_node "$2" persist -i -k
	check "node $2 registers on the remaining port" on_node "$2" persist -o -I -S 2
	equals "node $1 reads the keys after the failover" "$(on_node "$1" listed_keys)" "0x1 0x1 0x2"
	check "node $1 preempts node $2 after the failover" on_node "$1" persist -o -P -T 5 -K 1 -S 2
	intact check "node $2 is fenced" has_registrations "$2" 0
	check "node $1 repeats its RESERVE" on_node "$1" persist -o -R -T 5 -K 1
	check "the reservation of node $1 has moved" is_holder_path $((3 - holder))
	alua "$holder" 0
	check "the recovered port gets the key of node $1" wait_until 60 has_registrations "$1" 2
	check "node $1 clears the keys" on_node "$1" persist -o -C -K 1
}
fence_after_failover a b
fence_after_failover b a

# ---- a login while another host has exclusive access ----

settle
check "node a logs out" ctl logout "$iqn"
check "node b takes exclusive access" on b eval 'persist -o -I -S 2 && persist -o -R -T 3 -K 2'
attach
check "status explains the missing device" wait_until 5 eval 'ctl status --json | grep "another host may have reserved"'
check "node b releases the LUN" on b persist -o -L -T 3 -K 2
check "node a then gets its device" wait_until 6 has_active "$map" 2
end_node b
