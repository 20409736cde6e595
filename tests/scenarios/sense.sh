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
path-timeout = 10000
[map]
marginal-failures = 0
CONF
check "attach" attach "${scripted_ports[0]}"
check "two paths" wait_until 5 has_usable "$map" 2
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
check "all paths are up after it" wait_until 5 has_usable "$map" 2
equals "no connection was given up for it" "$(drops)" 0
scripted heal 0 >/dev/null

# Adding a LUN raises a unit attention on all paths, and all are revalidated. That must not count as a loss of
# paths.
check "no-path: fail" ctl map set "$map" --no-path fail
light_traffic 300 || exit 1
for _ in 1 2 3 4 5 6; do
	scripted attention 0 3f 0e >/dev/null
	sleep 0.2
done
stop_traffic "all paths prove who they are while no-path is fail: no I/O error"
check "all paths are up after that" wait_until 5 has_usable "$map" 2
check "no-path: wait" ctl map set "$map" --no-path 20000

# A path that the engine disables after NOT READY is restored when a path check succeeds.
scripted fault 0 any 8 02 2 04 00 0 7 >/dev/null
check "a read that meets NOT READY again and again is done in the end" read_block 0
scripted heal 0 >/dev/null
done_by() { ctl path list --json | jq -c '[.paths[] | .stats.reads]'; }
both_carry() {
	local before
	before=$(done_by)
	io -c "read 32k 4k" -c "read 36k 4k" -c "read 40k 4k" || return
	[ "$(jq -n "[$(done_by), $before] | transpose | map(select(.[0] > .[1])) | length")" = 2 ]
}
check "both paths carry I/O after it" wait_until 5 both_carry

# RECOVERED ERROR without any data: the buffer does not contain the requested blocks.
check "write one block" write_block 300 7
check "and another" write_block 400 9
scripted fault 0 88 1 02 1 17 00 300 307 >/dev/null
check "recovered without data: the read is done again" io -c "read -P 7 $((300 * 512)) 4k"
scripted heal 0 >/dev/null

# ---- errors that reach the client ----

# Write-zeroes with FUA is a write followed by a flush. It succeeds only if both do.
scripted fault 0 35 -1 02 4 3e 01 >/dev/null
fatal_on_success refused "a flush that fails fails the zeroes with FUA" "rror" 1 io -c "write -z -f 0 4k"
scripted heal 0 >/dev/null
scripted fault 0 88 1 02 13 0c 00 300 307 >/dev/null
fatal_on_success refused "a deferred write error, met by a read: the next flush tells it" "read 4096" 1 \
	io -c "read -P 7 $((300 * 512)) 4k" -c flush
check "the one after that does not" io -c flush
scripted heal 0 >/dev/null


errors_of() { # NAME PATTERN COMMAND…: the client sees that error, no path fails
	local name=$1 pattern=$2 failures
	shift 2
	failures=$(ctl path list --json | jq '[.paths[] | .failures] | add')
	refused "$name" "$pattern" 1 "$@"
	equals "$name: no path fails" "$(ctl path list --json | jq '[.paths[] | .failures] | add')" "$failures"
	equals "$name: both paths are used" "$(usable_paths "$map")" 2
}
scripted fault 0 any -1 02 3 11 00 100 107 >/dev/null
errors_of "medium error: EIO" "Input/output error" read_block 100
check "medium error: other blocks are read" read_block 200
scripted heal 0 >/dev/null
scripted fault 0 8a -1 18 >/dev/null
errors_of "reservation conflict: EPERM" "not permitted" write_block 100 1
scripted heal 0 >/dev/null
scripted fault 0 any -1 02 7 27 07 100 107 >/dev/null
errors_of "thin provisioning full: ENOSPC" "No space left" write_block 100 1
says_full() { [ "$(problem_count unit-full)" = "$1" ]; }
check "thin provisioning full: the status says so" says_full 1
scripted heal 0 >/dev/null
check "thin provisioning has room again" write_block 100 1
check "the status says so no more" wait_until 60 says_full 0
scripted fault 0 any -1 02 5 24 00 100 107 >/dev/null
errors_of "illegal request: EIO" "Input/output error" read_block 100
scripted heal 0 >/dev/null

check "writes work before it is write protected" write_block 100 2
scripted readonly 0 yes >/dev/null
errors_of "write protected: EPERM" "not permitted" write_block 100 3
check "write protected: the map says read-only" wait_until 5 map_is read_only true
check "write protected: reads work" io -r -c "read -P 2 51200 4k"
refused "write protected: new clients cannot write" "denied|read-only|not permitted" 1 write_block 100 4
scripted readonly 0 no >/dev/null
scripted attention 0 2a 01 >/dev/null
check "read to meet it" io -r -c "read 0 4k"
check "writable again" wait_until 5 map_is read_only false
check "writes work again" write_block 100 5

# ---- changes to the LUN ----

scripted size 0 50331648 >/dev/null
scripted attention 0 2a 09 >/dev/null
check "read to meet that" read_block 0
check "capacity changed: the map grows" wait_until 5 map_is size_bytes 50331648
check "the new blocks work" write_block 90000 6
scripted size 0 33554432 >/dev/null
refused "a unit that shrank: EIO behind its end" "rror" 1 read_block 90000
check "a unit that shrank: the map follows" wait_until 5 map_is size_bytes 33554432

scripted add 1 unit-b 16777216 >/dev/null
scripted attention 0 3f 0e >/dev/null
check "read to meet that" read_block 0
check "LUNs changed: the new unit is a map" wait_until 5 eval '[ "$(maps | wc -l)" = 2 ]'
scripted remove 1 >/dev/null
scripted attention 0 3f 0e >/dev/null
check "read to meet that too" read_block 0
check "LUNs changed: the map of the unit that is gone ends" wait_until 5 eval '[ "$(maps | wc -l)" = 1 ]'
