#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The backing storage of one idle LUN of LIO hangs. The sessions must keep serving the other LUN.
# Each portal is a target port group, as on a pair of gateways.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"

network 2
load_modules sd_mod dm-mod loop
start_udev
truncate -s 16M /tmp/backend.img
dmsetup create backend --table "0 32768 linear $(losetup -f --show /tmp/backend.img) 0"
lio_disk a1 16
lio_block_disk a2 /dev/mapper/backend
lio_target "$iqn" 2 a1 a2
lio_port_groups a2 1
start_pathd
has_all_paths() { [ "$(ctl path list --json | jq '[.paths[] | select(.usable)] | length')" = 4 ]; }
check "login succeeds" log_in 2
nap 20
check "both maps have two paths" has_all_paths || exit

check "the backing storage hangs" dmsetup suspend backend
nap 180
equals "no connection was dropped" "$(ctl session list --json | jq '[.sessions[].drops] | add')" 0
dmsetup resume backend
nap 60
check "all paths return" has_all_paths
