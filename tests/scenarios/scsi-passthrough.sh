#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# `pathctl scsi` must not consume unit attentions that the map needs, and must not pass terminal control
# sequences from the LUN to the user.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs jq python3

start_scripted --lun 0=base,8388608 || exit 1
start_pathd - <<CONF
[session]
path-timeout = 1min
scan-interval = 0
[map]
verify-interval = 0
CONF
check "login creates a map" attach "${scripted_ports[0]}" || exit 1
lun_address=$(ctl session list --names):0
resize() { scripted size 0 "$1" >/dev/null && scripted attention 0 2a 09 >/dev/null; } # BYTES

resize 16777216
check "pathctl scsi SESSION:LUN succeeds with a pending unit attention" ctl scsi "$lun_address" ready
check "pathctl scsi SESSION:LUN passes the unit attention on to the map" wait_until 10 map_is size_bytes 16777216
resize 4194304
ctl scsi "$map" ready >/dev/null 2>&1
check "pathctl scsi MAP passes the unit attention on to the map" wait_until 10 map_is size_bytes 4194304

scripted product 0 $'A\e[2JB' >/dev/null
refused "control characters in the product ID are replaced" 'A\?\[2JB' 0 ctl scsi "$lun_address" inquiry
