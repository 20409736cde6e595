#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Injects SCSI statuses and sense codes during verified I/O. If a retry helps, the client must see no error.
# Otherwise it must see the correct error, and only for the affected I/O.
# This test takes several minutes.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs fio jq python3 qemu-io

scripted_portals=2 start_scripted --lun 0=unit-a,33554432 || exit 1
start_pathd - <<CONF
[session]
path-timeout = 10s
[map]
marginal-failures = 0
CONF
check "login creates a map" attach "${scripted_ports[0]}"
check "two paths are usable" wait_until 5 has_usable "$map" 2
drops() { ctl session list --json | jq '[.sessions[].drops] | add'; }
io() { timeout 120 qemu-io -f raw "${@}" "$(uri "$map")" 2>&1; } # -c COMMAND…
read_block() { io -c "read $(($1 * 512)) 4k"; }   # BLOCK
write_block() { io -c "write -P $2 $(($1 * 512)) 4k"; } # BLOCK BYTE

# ---- invisible to clients ----

light_traffic 300 || exit 1
for code in "29 00" "29 01" "29 02" "29 03" "29 04" "29 07" "2a 00" "2a 01" "2a 02" "2a 04" "2a 06" \
	"28 00" "2f 00" "38 07" "3f 00" "3f 01" "3f 03" "3f 05" "3f 0e" "2a 09" "5a 00"; do
	# shellcheck disable=SC2086
	scripted attention 0 $code >/dev/null
	sleep 0.15
done
for opcode in 88 8a; do
	scripted fault 0 $opcode 20 08 >/dev/null         # BUSY
	scripted fault 0 $opcode 20 28 >/dev/null         # TASK SET FULL
	scripted fault 0 $opcode 2 40 >/dev/null          # TASK ABORTED
	scripted fault 0 $opcode 3 02 2 04 01 >/dev/null  # becoming ready
	scripted fault 0 $opcode 2 02 b 47 03 >/dev/null  # aborted command
	scripted fault 0 $opcode 2 02 1 17 01 >/dev/null  # recovered
	scripted fault 0 $opcode 1 02 4 44 00 >/dev/null  # internal target failure: a second one would be final
done
sleep 2
stop_traffic "unit attentions, BUSY, TASK SET FULL, becoming ready: no I/O error"
check "both paths are usable after the retryable errors" wait_until 5 has_usable "$map" 2
equals "retryable errors drop no connection" "$(drops)" 0
scripted heal 0 >/dev/null

# Adding a LUN raises a unit attention on all paths, and all are revalidated. That must not count as a loss of
# paths.
check "set no-path to fail" ctl map set "$map" --no-path fail
light_traffic 300 || exit 1
for _ in 1 2 3 4 5 6; do
	scripted attention 0 3f 0e >/dev/null
	sleep 0.2
done
stop_traffic "revalidation of all paths causes no I/O error with no-path = fail"
check "both paths are usable after revalidation" wait_until 5 has_usable "$map" 2
check "set the no-path timeout to 20 s" ctl map set "$map" --no-path 20s

# A path that the engine disables after NOT READY is restored when a path check succeeds.
scripted fault 0 any 8 02 2 04 00 0 7 >/dev/null
check "a read succeeds after repeated NOT READY" read_block 0
scripted heal 0 >/dev/null
done_by() { ctl path list --json | jq -c '[.paths[] | .stats.reads]'; }
both_handle_io() {
	local before
	before=$(done_by)
	io -c "read 32k 4k" -c "read 36k 4k" -c "read 40k 4k" || return
	[ "$(jq -n "[$(done_by), $before] | transpose | map(select(.[0] > .[1])) | length")" = 2 ]
}
check "both paths handle I/O after NOT READY" wait_until 5 both_handle_io

# RECOVERED ERROR without any data: the buffer does not contain the requested blocks.
check "write one block" write_block 300 7
check "write a second block" write_block 400 9
scripted fault 0 88 1 02 1 17 00 300 307 >/dev/null
check "RECOVERED ERROR without data: the read is retried" io -c "read -P 7 $((300 * 512)) 4k"
scripted heal 0 >/dev/null

# ---- errors that reach the client ----

# Write-zeroes with FUA is a write followed by a flush. It succeeds only if both do.
scripted fault 0 35 -1 02 4 3e 01 >/dev/null
fatal_on_success refused "write zeroes with FUA fails if the flush fails" "rror" 1 io -c "write -z -f 0 4k"
scripted heal 0 >/dev/null
scripted fault 0 88 1 02 13 0c 00 300 307 >/dev/null
fatal_on_success refused "a deferred write error returned to a read fails the next flush" "read 4096" 1 \
	io -c "read -P 7 $((300 * 512)) 4k" -c flush
check "a deferred write error is reported only once" io -c flush
scripted heal 0 >/dev/null


errors_of() { # NAME PATTERN COMMAND…: the client sees that error, no path fails
	local name=$1 pattern=$2 failures
	shift 2
	failures=$(ctl path list --json | jq '[.paths[] | .failures] | add')
	refused "$name" "$pattern" 1 "$@"
	equals "$name: no path fails" "$(ctl path list --json | jq '[.paths[] | .failures] | add')" "$failures"
	equals "$name: both paths stay usable" "$(usable_paths "$map")" 2
}
scripted fault 0 any -1 02 3 11 00 100 107 >/dev/null
errors_of "medium error: EIO" "Input/output error" read_block 100
check "medium error: other blocks are readable" read_block 200
scripted heal 0 >/dev/null
scripted fault 0 8a -1 18 >/dev/null
errors_of "reservation conflict: EPERM" "not permitted" write_block 100 1
scripted heal 0 >/dev/null
scripted fault 0 any -1 02 7 27 07 100 107 >/dev/null
errors_of "thin provisioning full: ENOSPC" "No space left" write_block 100 1
out_of_space_count_is() { [ "$(problem_count lun-out-of-space)" = "$1" ]; }
check "thin provisioning full: status reports the problem" out_of_space_count_is 1
scripted heal 0 >/dev/null
check "thin provisioning: a write succeeds once space is available" write_block 100 1
check "thin provisioning: status clears the problem" wait_until 60 out_of_space_count_is 0
scripted fault 0 any -1 02 5 24 00 100 107 >/dev/null
errors_of "illegal request: EIO" "Input/output error" read_block 100
scripted heal 0 >/dev/null

check "a write succeeds before write protection" write_block 100 2
scripted readonly 0 yes >/dev/null
errors_of "write protected: EPERM" "not permitted" write_block 100 3
check "write protected: the map is read-only" wait_until 5 map_is read_only true
check "write protected: reads work" io -r -c "read -P 2 51200 4k"
refused "write protected: new clients cannot write" "denied|read-only|not permitted" 1 write_block 100 4
scripted readonly 0 no >/dev/null
scripted attention 0 2a 01 >/dev/null
check "write protection removed: a read receives the unit attention" io -r -c "read 0 4k"
check "write protection removed: the map is writable" wait_until 5 map_is read_only false
check "write protection removed: a write succeeds" write_block 100 5

# ---- changes to the LUN ----

scripted size 0 50331648 >/dev/null
scripted attention 0 2a 09 >/dev/null
check "a read succeeds with a pending unit attention" read_block 0
check "capacity changed: the map grows" wait_until 5 map_is size_bytes 50331648
check "capacity changed: the added blocks are writable" write_block 90000 6
scripted size 0 33554432 >/dev/null
refused "LUN shrunk: a read beyond the end fails" "rror" 1 read_block 90000
check "LUN shrunk: the map shrinks" wait_until 5 map_is size_bytes 33554432

scripted add 1 unit-b 16777216 >/dev/null
scripted attention 0 3f 0e >/dev/null
check "a read succeeds with a pending unit attention" read_block 0
check "LUN added: a map is created" wait_until 5 eval '[ "$(maps | wc -l)" = 2 ]'
scripted remove 1 >/dev/null
scripted attention 0 3f 0e >/dev/null
check "LUN removed: a read of another LUN succeeds" read_block 0
check "LUN removed: its map is removed" wait_until 5 eval '[ "$(maps | wc -l)" = 1 ]'
