#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: tgt reads the size of a volume only when the LUN is created. While a client is writing,
# the administrator deletes the LUN, grows the volume, and creates the LUN again 3 s later with the
# same serial number.
# Right result: I/O continues, as it does if the LUN is created again immediately.
. "$(dirname "$0")/lib/host.sh"
fails_today pending-requests=4

truncate -s 16M "$work/disk"
setup start_tgtd 2
setup tgt_target 1 "$iqn"
setup tgt_lun 1 1 "$work/disk" "" volume-1
start_pathd
setup attach "${tgt_ports[@]}"
start_writer
setup tgt_delete_lun 1 1
setup wait_until 2 has_usable "$map" 0
sleep 3
truncate -s 32M "$work/disk"
# pathd must not see the LUN before its serial number is set.
kill -STOP "$pathd_pid"
tgt_lun 1 1 "$work/disk" "" volume-1
status=$?
kill -CONT "$pathd_pid"
setup test $status = 0
within 8 has_usable "$map" 2 || { ctl rescan --all; within 4 has_usable "$map" 2; }
stop_writer
finish
