#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests paths that reach a different LUN than their map's: at the first login, after a reconnect, and when the
# target reports the change under I/O. Such paths must never handle the map's I/O.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs fio jq python3 qemu-io

scripted_portals=4 start_scripted --lun 0=unit-a,33554432 || exit 1
good=${scripted_ports[0]} other=${scripted_ports[1]} renamed=${scripted_ports[2]} moving=${scripted_ports[3]}
scripted portal "$other" identity unit-x >/dev/null
scripted portal "$renamed" serial another-serial >/dev/null
# Make the polling interval very long: the target's notifications must be sufficient.
start_pathd - <<CONF
[session]
path-timeout = 10s
nop-interval = 10min
[map]
marginal-failures = 0
CONF
# The first path defines the map's identity, so the other portals are logged in to afterwards.
check "login creates a map" attach "$good" --portal "127.0.0.1:$good"
check "log in to the other portals" ctl login "$attach_target"
check "all sessions are up" wait_until 5 sessions_are_up 4
map=$(ctl path list --json | jq -r ".paths[] | select(.portal == \"127.0.0.1:$good\") | .map")
map_of() { ctl path list --json | jq -r "[.paths[] | select(.portal == \"127.0.0.1:$1\") | .map] | first // \"\""; } # PORT
commands() { # PORT: print the number of commands of all types that the map sent through it
	ctl path list --json | jq "[.paths[] | select(.portal == \"127.0.0.1:$1\" and .map == \"$map\") | .stats |
		.reads + .writes + .others + .errors] | add // 0"
}
check "a path with the same registered NAA joins the map in spite of its serial number" wait_until 5 has_usable "$map" 3
check "log out of that portal" ctl logout "$attach_target" --portal "127.0.0.1:$renamed"
check "the map has only the two paths to the right LUN" wait_until 5 has_usable "$map" 2
check "a path with a different WWID at login goes into another map" eval '[ "$(map_of $other)" != "$map" ] && [ -n "$(map_of $other)" ]'

# ---- the LUN changes on a path that is in use ----

light_traffic 300 || exit 1
sleep 1
scripted replace 0 unit-y "$moving" 3f 05 >/dev/null
check "device identifier changed: the path is removed from the map" wait_until 5 eval '[ "$(map_of $moving)" != "$map" ]'
check "device identifier changed: the path goes into a separate map" wait_until 5 eval '[ -n "$(map_of $moving)" ]'
from=$(commands "$moving")
stop_traffic "device identifier changed: no I/O error"
equals "device identifier changed: the old map sends no more commands on the path" "$(commands "$moving")" "$from"
scripted reset "$moving" >/dev/null
sleep 1
check "device identifier changed: the path does not return after a reconnect" eval '[ "$(map_of $moving)" != "$map" ]'
equals "device identifier changed: one path remains" "$(usable_paths "$map")" 1
scripted portal "$moving" identity unit-a >/dev/null
scripted reset "$moving" >/dev/null
check "the path returns when it reaches the original LUN again" wait_until 5 has_usable "$map" 2

# ---- changes while the session is down, and other notifications from the target ----

# NAME COMMAND…: replace the LUN with one that has different data, check that the path leaves the map, then
# check that it returns. Verified I/O shows that no response from the other LUN reaches a client.
changed() {
	local name=$1
	shift
	light_traffic 300 || return
	"$@" >/dev/null
	check "$name: the path is removed from the map" wait_until 5 eval '[ "$(map_of $moving)" != "$map" ]'
	stop_traffic "$name: no I/O error"
	scripted portal "$moving" identity unit-a >/dev/null
	scripted reset "$moving" >/dev/null
	check "$name: the path returns with the original LUN" wait_until 5 has_usable "$map" 2
}
switch_to_other_lun() {
	scripted portal "$moving" login stall && scripted reset "$moving" &&
		scripted portal "$moving" identity unit-z && scripted portal "$moving" login normal
}
changed "LUN replaced while the session was down" switch_to_other_lun
changed "INQUIRY data changed" scripted replace 0 unit-z "$moving" 3f 03
changed "medium may have changed" scripted replace 0 unit-z "$moving" 28 00
changed "device identifier changed again" scripted replace 0 unit-z "$moving" 3f 05

# ---- commands that were in flight when the LUN changed ----

many() { # COMMAND: issue 16 concurrently at offset 1 MiB and print qemu-io's output
	local block arguments=()
	for block in $(seq 0 15); do
		arguments+=(-c "$1 $((1048576 + block * 4096)) 4k")
	done
	timeout 60 qemu-io -f raw "${arguments[@]}" -c aio_flush "$(uri "$map")" 2>&1
}
switch_to_original_lun() { scripted portal "$moving" identity unit-a && scripted reset "$moving" && wait_until 5 has_usable "$map" 2; }
check "concurrent writes succeed" many "aio_write -P 17"
scripted replace 0 unit-r "$moving" 3f 05 >/dev/null
equals "reads in flight return no data from the replacement LUN" "$(many "aio_read -P 17" | tee -a "$work/io.log" | grep -c "failed")" 0
check "the path returns after the read test" switch_to_original_lun
scripted replace 0 unit-w "$moving" 3f 05 >/dev/null
check "writes in flight succeed when the LUN is replaced" many "aio_write -P 18"
equals "writes in flight reach the original LUN" "$(many "aio_read -P 18" | tee -a "$work/io.log" | grep -c "failed")" 0
check "the path returns after the write test" switch_to_original_lun

# ---- the last path ----

check "set the no-path timeout to 500 ms" ctl map set "$map" --no-path 500ms
# Connect the client first: a map without clients is removed as soon as a path check finds the other LUN.
change_and_write() {
	wait_until 10 grep -q 'read 4096/' "$work/client.out"
	{
		scripted identity 0 unit-n
		scripted portal "$moving" identity unit-n
		scripted attention 0 3f 05
		scripted set note true
	} >/dev/null
	echo "write -P 9 4096 4k"
}
write_late() {
	{ echo "read 4096 4k"; change_and_write; } | timeout 120 qemu-io -f raw "$(uri "$map")" >"$work/client.out" 2>&1
	local status=$?
	cat "$work/client.out"
	return $status
}
refused "LUN replaced on both paths: a write fails" "write failed" 1 write_late
intact check "LUN replaced on both paths: no write reaches the replacement LUN" eval '! grep -q "^write" "$work/scripted.log"'
