#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The unused ALUA group of a map goes to standby, while small writes continue on the other group. The path checks
# that the standby port rejects must not count as stalled requests.
. "$(dirname "$0")/../lib.sh" "$@"
needs qemu-io

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
lio_port_groups one 0
state=$lio/core/fileio_0/one/alua/g0/alua_access_state
echo 1 >"$state"
start_pathd - <<<$'[map]\nverify-interval = 2s'
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 30 || exit
settle

echo 2 >"$state"
check "one path is standby" wait_until 30 json_matches 0 'any(.paths[]; .state == "standby")' ctl path list
printf 'write %dk 4k\nsleep 200\n' {4..600..4} >"$work/load"
check "the writes succeed" qemu-io -t none -f raw "/dev/mapper/$map" <"$work/load"
equals "no stall is reported" "$(map_field "$map" stats.stalls)" 0
