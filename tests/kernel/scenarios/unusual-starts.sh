#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# pathd starts with the engine after an early-boot instance, and with a read-only state directory. A map that holds swap
# space queues its I/O indefinitely.
. "$(dirname "$0")/../lib.sh" "$@"

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one

# ---- the engine after an early-boot instance ----

mkdir -p /etc/pathd
printf '[daemon]\nplane = engine\n' >/etc/pathd/pathd.conf
spawn early.log "$scenario_build/pathd/pathd" --early
early=$spawned
check "the early-boot instance runs" wait_until 3 ctl status
spawn engine.log "$scenario_build/pathd/pathd"
check "the main daemon takes over with the engine" wait_until 3 eval '[ "$(ctl status --json | jq -r .plane)" = engine ]'
check "the early-boot instance exits" wait $early
kill "$spawned"
wait "$spawned"
rm /etc/pathd/pathd.conf

# ---- a LUN that does not exist ----

start_pathd
log_in 2 --persistent >/dev/null
check "a map with two paths is created" wait_map 2 6 || exit
refused "the attach of a missing LUN fails" "does not present LUN 7" 1 ctl lun attach "$iqn" 7 --wait 2s
check "it leaves no path behind" wait_until 2 eval '[ "$(ctl path list --json | jq ".paths | length")" = 2 ]'

# ---- a read-only state directory ----

recovers() { # DESCRIPTION
	check "$1: the map is adopted" wait_until 3 eval '[ "$(map_field "$map" state)" = ok ]'
	fault refuse on 1
	check "$1: a path fails" wait_until 3 has_active "$map" 1
	fault refuse off 1
	check "$1: it returns" wait_until 3 has_active "$map" 2
	refused "$1: a change that must be stored fails" "readonly" 1 ctl map rename "$map" other
}
check "the map gets a name just before a crash" ctl map rename "$map" data
map=data
mount --bind "$pathd_state" "$pathd_state"
for end in kill_pathd end_pathd; do
	$end
	mount -o remount,bind,ro "$pathd_state"
	start_pathd
	recovers "after $end"
	end_pathd
	mount -o remount,bind,rw "$pathd_state"
	start_pathd
done

# ---- swap space ----

no_path() { ctl map show "$map" | grep -o 'without a path: .*'; }
printf '[map]\nno-path = timeout\n' >>"$work/pathd.conf"
ctl reload >&2
check "the map has a timeout" wait_until 3 eval '[[ $(no_path) == *"then fail"* ]]'
mkswap -q "/dev/mapper/$map"
check "it is used as swap space" swapon "/dev/mapper/$map"
end_pathd # saves the wait for the next check
start_pathd
check "it queues I/O indefinitely" wait_until 3 eval '[[ $(no_path) == *queue* && $(no_path) != *fail* ]]'
swapoff "/dev/mapper/$map"
