#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Restarts the daemon during faults, in virtual time. It must keep the expected paths, the progress of a
# write drain and the no-path deadline.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"

network 2
start_udev
lio_disk a1 16
lio_target "$iqn" 2 a1
start_pathd - <<<$'[map]\nno-path-timeout = 60s\nmarginal-failures = 0'
check "login succeeds" log_in 2 --persistent
check "a map with two paths is created" wait_map 2 20 || exit
settle

crash() { kill_pathd; start_pathd; }
all() { fault "$1" "$2" 1; fault "$1" "$2" 2; } # KIND on|off
start_write() {
	began=$SECONDS
	dd if=/dev/zero of="/dev/mapper/$map" bs=4k count=1 oflag=direct status=none &
	writer=$!
}
check_write() { # NAME EXIT-STATUS LEAST-SECONDS MOST-SECONDS
	wait $writer
	equals "$1: the exit status of the write" $? "$2"
	at_least "$1: the write does not end early (s)" $((SECONDS - began)) "$3"
	at_most "$1: the write does not end late (s)" $((SECONDS - began)) "$4"
}
recover() { nap 10; check "$1: both paths recover" wait_until 60 has_active "$map" 2; } # NAME

# ---- a controller returns without its LUN ----

fault disabled on 2
lio_no_lun 2 0
nap 5
end_pathd
start_pathd
check "the status is not ok while the controller is down" json_matches 0 '.state != "ok"' ctl status
fault disabled off 2
nap 20
equals "the controller has returned" "$(session_states)" "LOGGED_IN LOGGED_IN"
check "the status reports its missing LUN" json_matches 0 '[.problems[].cause] == ["lun-unmapped"]' ctl status
lio_lun 2 0 a1
check "a rescan succeeds" ctl rescan --all
recover "missing LUN"

# ---- the write drain ----

# The adopted session has no socket, so its drain would begin only after the crash.
fault refuse on 1
nap 7
fault refuse off 1
recover "new connection"
path=$(ctl path list --json | jq -r '.paths[] | select(.portal == "10.0.1.2:3260") | .name')
check "the first controller is preferred" ctl policy set "$map" failover --preferred "$path"
nap 2
fault black on 1
start_write
nap 8
check "the drain is running" grep -q " lun=" "${pathd_run:-$work/run}/run-state"
crash
check_write drain 0 14 18
fault black off 1
recover drain

# ---- the no-path deadline ----

all refuse on
nap 2
start_write
nap 15
crash
nap 15
refused "a map that waits for its paths cannot be purged" "$map" 1 ctl map purge "$map"
check_json "that map is listed as queueing, with its deadline" 0 \
	'[.volumes[] | .state, .size_bytes, .paths, (.held_until_us / 1e6 - now | . > 20 and . < 35)] == ["queueing", 16777216, 2, true]' ctl lun list
check_json "it is found by its device" 0 ".map.name == \"$map\" and .map.stats.clients == 1" ctl map show "/dev/mapper/$map"
check_json "the status counts it, and reports only the outage" 0 \
	".state == \"failed\" and .counts.maps == 1 and .counts.maps_absent == 0 and [.problems[].maps] == [[\"$map\"]]" ctl status
check "the multipath front end lists it" eval '"$scenario_build/tools/multipath" -ll | grep -q "^$map "'
crash
check_write deadline 1 56 63
check_json "the map is then listed as failing" 0 '[.volumes[].state] == ["failing"]' ctl lun list
all refuse off
recover deadline

all refuse on
nap 2
start_write
nap 10
kill_pathd
all refuse off
nap 70
start_pathd
check_write "paths return while no daemon runs" 0 80 90
recover "expired deadline"

# ---- the LUN of an open map is unmapped ----

open_map() {
	# shellcheck disable=SC2217 # keeps the map open
	sleep 600 <"/dev/mapper/$map" &
	user=$!
}
map_lun_again() { # NAME
	for k in 1 2; do lio_lun $k 0 a1; done
	check "$1: a rescan finds the LUN again" ctl rescan --all
	recover "$1"
}

check "the map gets a long timeout" ctl map set "$map" --no-path 1h
open_map
for k in 1 2; do lio_no_lun $k 0; done
check "the map loses its paths" wait_until 60 json_matches 0 '.paths == []' ctl map show "$map"
start_write
nap 15
crash
nap 20
check_json "the status still reports the unmapped LUN" 0 '[.problems[].cause] == ["lun-unmapped"]' ctl status
check_write "the limit for an unmapped LUN" 1 50 63
map_lun_again "open map"
kill $user

open_map
kill_pathd
for k in 1 2; do lio_no_lun $k 0; done
start_pathd
nap 10
check_json "a LUN that was unmapped while no daemon ran is reported" 0 '[.problems[].cause] == ["lun-unmapped"]' ctl status
check "the new daemon keeps the open map" test -e "/dev/mapper/$map"
kill $user
check "it removes the map after the last close" wait_until 20 test ! -e "/dev/mapper/$map"
check_json "no problem remains" 0 '.problems == []' ctl status
map_lun_again "removed map"

# ---- an outage without writes ----

check "the earlier unconfirmed writes are acknowledged" ctl acknowledge --all
all black on
nap 30
crash
check "a logout during the outage succeeds" ctl logout --all
nap 30
check "it reports no resent writes" json_matches 0 '.write_drain_timeouts == 0 and .unconfirmed_writes == []' ctl status
check "the sessions and the map leave no note" eval '! grep -E "^(drain|nexus|outage) " "${pathd_run:-$work/run}/run-state"'
