#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the scripted array, which can delay a command and preserves its keys with APTPL. A REGISTER of node a is
# executed after its fence, and later a fenced node is the only one to return from a power failure.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

array() { "$PATHD_SOURCE/tests/targets/scripted/scripted-target" --send "$work/array.sock" "$@"; } # COMMAND…
a_key_count() { sg_persist -n -i -k "/dev/$(disks_of 1 | cut -d' ' -f1)" | grep -c aabbccccbbaa0001; }
has_a_keys() { [ "$(a_key_count)" = "$1" ]; } # N
# The second path returns without a key, and its REGISTER AND IGNORE EXISTING KEY takes 4 s.
fence_during_register() { # CASE [SIGNAL]: SIGNAL is sent to the daemon of node a before the fence
	fault refuse on 2
	check "$1: the second session fails" wait_until 6 eval '[ "$(sessions_up)" = 1 ]'
	check "$1: node a is unfenced" pr unfence "$wwid" --without-reboot
	check "$1: node a writes" wait_until 3 write
	settle
	array portal 10.0.2.2 slow_opcode 95 >&2
	fault refuse off 2
	check "$1: the second session recovers" wait_until 6 eval '[ "$(sessions_up)" = 2 ]'
	nap 1
	[ -z "${2:-}" ] || kill "-$2" "$pathd_pid"
	check "$1: node b fences node a" on b agent off a
	registers=$(array counts)
	array portal 10.0.2.2 slow_opcode 0 >&2
	fails "$1: a write fails before the REGISTER"
	check "$1: the REGISTER is executed after the fence" wait_until 1 has_registered_since "$registers"
	fails "$1: a write fails after the REGISTER"
}
has_registered_since() { [ "$(array counts | grep -o 'out6[^,}]*')" != "$(grep -o 'out6[^,}]*' <<<"$1")" ]; } # COUNTS
fails() { fatal_on_success refused "$1" "rror|exchange" 1 write 4; } # NAME
key_is_withdrawn() { # CASE STATE
	check "$1: node a is $2" wait_until 6 is_state "$2"
	check "$1: it withdraws the key" wait_until 6 has_a_keys 0
	fails "$1: it still cannot write"
}

network 2
start_udev
spawn array.log nsenter --net=/run/netns/tgt "$PATHD_SOURCE/tests/targets/scripted/scripted-target" --profile strict \
	--control "$work/array.sock" --name "$iqn" --tag-per-portal --port 10.0.1.2:3260 --port 10.0.2.2:3260 \
	--lun 0=lun-0,8388608 --set slow_opcode_action=6 --set slow_opcode_ms=4000
check "the array starts" wait_until 6 test -S "$work/array.sock" || exit
start_a '[session]' 'path-timeout = 20s'
attach
check "a map with two paths is created" wait_map 2 6 || exit
wwid=$(map_field "$map" wwid) shared=$wwid
start_node b 2 'aptpl = yes'
on b attach --portal 10.0.1.2
check "both nodes join" eval 'pr join "$wwid" && wait_until 3 on b pr join "$wwid"' || exit
check "node a is fenced" on b agent off a
check "it detects that" wait_until 3 is_state fenced

# ---- a late REGISTER ----

fence_during_register "running daemon"
key_is_withdrawn "running daemon" fenced

fence_during_register "frozen daemon" STOP
kill -CONT "$pathd_pid"
key_is_withdrawn "frozen daemon" fenced

fence_during_register reboot STOP
kill_pathd
change_boot_id
start_pathd
key_is_withdrawn reboot unregistered

# ---- the site loses power, and only the fenced node returns ----

array add 1 lun-1 8388608 >&2
check "node b has a second LUN" on b wait_until 6 eval 'ctl rescan >&2; has_states joined off' || exit
second=$(on b pr status --json | jq -r '.reservations[] | select(.state == "off") | .wwid')
check "node b reserves it" on b pr unfence "$second"
power_off a
power_off b
array cycle >&2
boot_node a
check "node a has both maps" wait_until 6 eval '[ "$(maps | wc -l)" = 2 ]'
check "node a is unfenced" agent on a
check "node a fences node b" agent off b
for disk in "$wwid" "$second"; do check "node a writes to $disk" wait_until 3 write_to "$disk"; done
boot_node b
check "node b returns without a key" on b wait_until 6 has_states unregistered unregistered
check "the second LUN has its export" wait_until 3 test -S "$work/b/run/nbd/$(on b map_field "$second" name).sock"
cannot_write "node b cannot write" b "$second"
end_node b
