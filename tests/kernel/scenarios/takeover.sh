#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The owning controller of an ALUA array dies, and its partner reports the port group as unavailable
# before pathd has noticed the failure. Another path works, so the dead connection must be dropped
# after path-timeout, not after nop-timeout.
. "$(dirname "$0")/../lib.sh" "$@"

network 2
start_udev
lio_disk one 32
lio_target "$iqn" 2 one
lio_port_groups one 0
alua() { echo "$2" >"$lio/core/fileio_0/one/alua/g$(($1 % 2))/alua_access_state"; } # PATH STATE
alua 2 1
start_pathd - <<<$'[session]\npath-timeout = 5s\nnop-timeout = 10min\ncommand-timeout = 10min'
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit
settle

fault black on 1
dd if="/dev/mapper/$map" of=/dev/null bs=4k count=1 iflag=direct && touch "$work/read" &
check "a read waits for the dead controller" wait_until 1 grep -q '[1-9]' "/sys/block/$(disks_of 1)/inflight"
alua 1 3
alua 2 0
ctl rescan --portal 10.0.2.2:3260 >&2 &
check "the read fails over" wait_until 3 test -e "$work/read"
alua 1 1
fault black off 1
check "the path returns" wait_until 10 has_active "$map" 2
