#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: istgt with three portals handles logins one at a time and needs about a second for each.
# pathd has persistent logins, is killed, and starts again.
# Right result: the map serves I/O within 10 s; `pathctl login` needs 4 s. pathd does not abandon a
# login that the target is still processing, because each retry makes the target's queue longer.
. "$(dirname "$0")/lib/host.sh"
fails_today write-within-10s=1

map_serves_io() { [ -S "$work/run/nbd/$map.sock" ] && io_succeeds 2 "write 0 4k"; }
truncate -s 16M "$work/disk"
istgt_portals=3 setup start_istgt "$work/disk"
start_pathd
attach_target=$istgt_iqn setup attach "${istgt_ports[0]}" --persistent
setup io_succeeds 20 "write 0 4k"
kill_pathd
start_pathd
expect_success write-within-10s within 10 map_serves_io
finish
