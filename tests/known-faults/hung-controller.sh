#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: an array has two controllers, each with its own target name, and one volume. The target
# process of one controller hangs, but its kernel still accepts TCP connections.
# Right result: writes continue on the healthy controller within 30 s, the usual disk timeout of a
# virtual machine. A TCP handshake is not a response from the target.
. "$(dirname "$0")/lib/host.sh"
fails_today pending-requests longest-ms

start_controller() { # NAME
	setup start_tgtd 1
	setup tgt_closed 1 "$iqn-$1"
	setup tgt_lun 1 1 "$work/disk" "" 6001405abcdef0123456789abcdef012
	setup tgt_open 1
	attach_target=$iqn-$1 setup attach "${tgt_ports[0]}"
}
truncate -s 16M "$work/disk"
start_pathd
start_controller a
hung_pid=$tgtd_pid
start_controller b
setup wait_until 2 has_usable "$map" 2
start_writer
kill -STOP "$hung_pid"
sleep 32
stop_writer
expect_at_most longest-ms "$longest_ms" 30000
end_spawned "$hung_pid" KILL
finish
