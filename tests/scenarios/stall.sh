#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The status is not ok while a request is stalled or requests fail, although all paths are usable.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs qemu-io python3 jq

io() { timeout 60 qemu-io -f raw -c "$1" "$(uri "$map")"; } # COMMAND
waits_for() { [ "$(map_field "$map" stats.waiting_for)" = "$1" ]; }
status_is_ok() { ctl status --check; }

scripted_portals=1 start_scripted --lun 0=unit-a,16777216 || exit 1
start_pathd - <<CONF
[session]
path-timeout = 10min
command-timeout = 10min
CONF
check "login creates a map" attach "${scripted_ports[0]}"
check "the status is ok" wait_until 10 status_is_ok

scripted portal "${scripted_ports[0]}" stall true >/dev/null
io "read 1M 4k" >"$work/io.log" &
io_pid=$!
check "a read without a response is stalled" wait_until 10 waits_for response
check_json "the status is degraded" 0 '.state == "degraded" and .problems[0].event == "io-stalled"' ctl status
check_json "the slowest I/O includes the open request" 0 '.maps[0] | .stalled == 1 and .longest_ms > 1000' ctl stats
equals "there is no event during the stall" "$(event_count io-stalled)" 0
ctl status >&2
scripted portal "${scripted_ports[0]}" stall false >/dev/null
check "the read completes" wait $io_pid
check "the status is ok after the stall" wait_until 10 status_is_ok
equals "one event reports the stall" "$(event_count io-stalled)" 1

scripted fault 0 8a 1 02 7 27 00 >/dev/null # DATA PROTECT, WRITE PROTECTED
io "write 0 4k" >>"$work/io.log" 2>&1
check "a rejected write is reported" wait_until 10 has_event io-failed
check "the next write succeeds" io "write 0 4k"
# kernel/long/scsi-faults.sh checks in virtual time that the problem ends.
check_json "the status still reports the error" 0 '[.problems[] | [.event, .io]] == [["io-failed", "fails"]]' ctl status
check_json "the status is failed" 2 '.counts.maps_failing == 1' ctl status --check
