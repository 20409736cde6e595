#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the NBD export with and without WRITE SAME and UNMAP support, and read-only.
set -u
build=${1:?"usage: nbd.sh BUILD"}
cd "$(dirname "$0")/../.." || exit 1
[ -x "$build/tests/engine/nbd-check" ] || { echo "skip all: no libnbd"; exit 77; }
. tests/targets/targets.sh "$build"
. tests/engine/lib.sh

targets_begin
round() { # NAME CHECK-OPTION ENGINE-ARGUMENT…
	local name=$1 option=$2
	shift 2
	start_engine "$@" || exit 1
	PATHD_NBD_SOCKET=$engine_socket timeout 120 "$build/tests/engine/nbd-check" $option \
		>"$work/check.log" 2>&1
	status=$?
	check "$name" "$(grep -m1 -E 'ERROR|LINE' "$work/check.log")" test $status -eq 0
	stop_engine "$name"
	check "$name: the socket is removed when the engine exits" "the socket still exists" \
		test ! -e "$engine_socket"
}
null_portals=2 start_null --memory --size 256M || exit 1
round "plain" ""
round "write same" "" --write-same
round "unmap" "" --unmap --max-transfer 2048
round "read only" --read-only --read-only
finish
