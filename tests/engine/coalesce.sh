#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Wake-up coalescing must not stall I/O: responses far smaller than the low-water mark are still processed.
set -u
build=${1:?"usage: coalesce.sh BUILD"}
cd "$(dirname "$0")/../.." || exit 1
[ -x "$build/tests/engine/nbd-check" ] || { echo "skip all: no libnbd"; exit 77; }
. tests/targets/targets.sh "$build"
. tests/engine/lib.sh
need strace

targets_begin
null_portals=1 start_null --size 64M || exit 1
# With strace -D, the signal reaches the engine; killing strace instead would leave the engine running.
# The map is larger than the LUN, so reads beyond the end return 66 bytes instead of 4096.
engine_wrap="strace -D -f -o $work/strace.log -e trace=setsockopt" engine_start_timeout=20 \
	start_engine --coalesce --claim 128M || exit 1
start_ms=$(date +%s%3N)
PATHD_NBD_SOCKET=$engine_socket timeout 150 "$build/tests/engine/nbd-check" --short-replies \
	>"$work/check.log" 2>&1
status=$?
check "responses smaller than the low-water mark are processed" "$(grep -m1 -E 'ERROR|LINE' "$work/check.log")" \
	test $status -eq 0
took_ms=$(($(date +%s%3N) - start_ms))
echo "# 6000 reads in $took_ms ms"
# Without the guard each batch would wait for path-timeout, 1000 ms.
check "no response waits for path-timeout" "$took_ms ms" test $took_ms -lt 40000
marks=$(grep -c 'SO_RCVLOWAT, \[[0-9]\{3,\}\]' "$work/strace.log")
check "a low-water mark was set" "never" test "$marks" -gt 0
finish
