#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: the disk below LIO fails all I/O, while TEST UNIT READY succeeds on both paths.
# no-path-timeout is 10 s. The argument is the data plane: kernel or engine.
# Right result: a read fails after about that time, and pathd logs between 1 and 50 events.
. "$(dirname "$0")/lib/guest.sh"
plane=${1:-kernel}
if [ "$plane" = kernel ]; then fails_today read=timeout event-count; else fails_today event-count=0; fi

network 2
start_udev
export_dm_device 2 "linear DISK 0"
attach_lun "$plane" 2
before=$(last_event)
replace_dm_table error
io 25 "read 1M 4k"
expect read "$result" error
expect event-count $(($(last_event) - before)) '[1-9]|[1-4][0-9]|50'
replace_dm_table "linear DISK 0"
finish
