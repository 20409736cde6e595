#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: a LUN of tgt has scsi_id and scsi_sn set. While a client is writing, the administrator
# adds a target whose name sorts first and restarts tgt, so the old target gets number 2. Target name,
# LUN, size, serial number and WWID are unchanged. Only the locally assigned designator (NAA 3, built
# from the target number and the LUN) differs.
# Right result: I/O continues.
. "$(dirname "$0")/lib/host.sh"
fails_today pending-requests=4

add_target() { # TID IQN FILE [SERIAL]
	setup tgt_closed "$1" "$2"
	setup tgt_lun "$1" 1 "$3" "" "${4:-}"
	setup tgt_open "$1"
}
truncate -s 16M "$work/disk" "$work/other"
setup start_tgtd 2
add_target 1 "$iqn" "$work/disk" volume-1
start_pathd
setup attach "${tgt_ports[@]}" --persistent
start_writer
end_spawned "$tgtd_pid"
setup wait_until 2 has_usable "$map" 0
setup start_tgtd 2 restart
add_target 1 iqn.2026-01.org.example:archive "$work/other"
add_target 2 "$iqn" "$work/disk" volume-1
setup wait_until 3 eval '[ "$(sessions_up)" = 2 ]'
within 8 has_usable "$map" 2
stop_writer
finish
