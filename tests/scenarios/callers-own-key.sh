#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the caller's key in the engine against tgt, on which a registration does not apply to the next login.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/reservations.sh"
needs jq qemu-io

persist() { PATHD_SOCKET=$work/run/pathd.sock "$scenario_build/tools/pathd-mpathpersist" "$@" "$map"; } # OPTION…
write() { timeout 30 qemu-io -f raw -c "write 1M 4k" -c "write 2M 4k" -c "write 3M 4k" "$(uri "$map")"; }
start_host() { # NAME: sets $pid_NAME
	mkdir -p "$work/$1"
	on "$1" start_pathd - <<<"[initiator]"$'\n'"name = iqn.2026-01.org.example:$1"$'\n[map]\npolicy = round-robin'
	printf -v "pid_$1" %s "$pathd_pid"
}
crash_a() {
	end_spawned "$pid_a" KILL
	start_host a
	on a wait_until 20 has_usable "$map" 2
}

start_tgtd 2 || exit 1
truncate -s 64M "$work/disk"
tgt_target 1 "$iqn"
tgt_lun 1 1 "$work/disk"
for host in a b; do
	start_host $host
	check "host $host logs in" on $host attach "${tgt_ports[@]}" --persistent || exit 1
done

check "host a registers" on a persist -o -G -S a
check "host a reserves the LUN" on a persist -o -R -T 5 -K a
check "map show prints the mode" eval "on a ctl map show $map | grep \"registered by another program, 000000000000000a\""
check "pr keys on the other host lists the key and its reservation" eval "on b ctl pr keys $map | grep '000000000000000a .* 2 .*[a-z]'"
fatal_on_success refused "an unregistered host cannot write" "failed" 1 on b write
check "host a has two paths after a crash" crash_a
check "its new sessions have the key" on a write
check "host a releases the reservation of its old session" on a persist -o -L -T 5 -K a
check "host b can write" on b write

check "host b registers" on b persist -o -G -S b
check "host b reserves the LUN for one nexus" on b persist -o -R -T 1 -K b
check "host b can write on the holder" on b write
fatal_on_success refused "a registered host gets the conflict" "failed" 1 on a write
check "its paths stay usable" on a wait_until 10 has_usable "$map" 2
check "host b changes the type" on b persist -o -P -T 5 -K b -S b
check "host a can write again" on a write

check "host b preempts host a" on b persist -o -P -T 5 -K b -S a
check "host a has two paths after another crash" crash_a
fatal_on_success refused "the key is not restored" "failed" 1 on a write
equals "the key is marked as unregistered" "$(on a map_field "$map" key_mode)" none
check "host a registers again" on a persist -o -G -S a
check "host a can write after that" on a write
end_spawned "$pid_b" TERM
