#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# An unacknowledged write is held until its old I_T nexus is gone, and overlapping I/O waits for it.
set -u
build=${1:?"usage: order.sh BUILD"}
cd "$(dirname "$0")/../.." || exit 1
[ -x "$build/tests/engine/order-check" ] || { echo "skip all: no libnbd"; exit 77; }
. tests/targets/targets.sh "$build"
. tests/engine/lib.sh

targets_begin
null_portals=2 start_null --memory --size 64M || exit 1
start_proxy "${null_ports[@]}" || exit 1

start_engine --policy failover --path-timeout 1000 --reinstate-timeout 5000 --stay-down || exit 1
proxy p0 blackhole >/dev/null
PATHD_NBD_SOCKET=$engine_socket timeout 60 "$build/tests/engine/order-check" >"$work/check.log" 2>&1
status=$?
check "overlapping I/O waits for an unacknowledged write" "$(grep -m2 -E 'ERROR|LINE' "$work/check.log")" \
	test $status -eq 0
stop_engine "order"

# The write is also released when the target confirms that it has dropped the old nexus.
proxy p0 pass >/dev/null
start_engine --policy failover --path-timeout 500 --reinstate-timeout 30000 || exit 1
proxy p0 blackhole >/dev/null
PATHD_NBD_SOCKET=$engine_socket "$build/tests/engine/nbd-one" write >"$work/one.log" &
one_pid=$!
sleep 2
check "an unacknowledged write is held while its I_T nexus may still exist" "$(cat "$work/one.log")" test ! -s "$work/one.log"
proxy p0 pass >/dev/null
wait $one_pid
read -r result ms <"$work/one.log"
check "the write is resent after session reinstatement" "$result $ms" \
	test "$result" = ok -a "${ms:-99999}" -lt 20000
stop_engine "reinstatement"

# The no-path policy applies to a held write too. test-order.c checks that later writes wait for the drain.
proxy p0 pass >/dev/null
# shellcheck disable=SC2034
engine_ports=("${proxy_ports[0]}")
start_engine --no-path-timeout fail --path-timeout 300 --reinstate-timeout 600000 --stay-down || exit 1
proxy p0 drop >/dev/null
read -r result error ms < <(PATHD_NBD_SOCKET=$engine_socket timeout 30 "$build/tests/engine/nbd-one" write)
check "without a path, a held write fails before reinstate-timeout" "$result $error $ms" \
	test "$result $error" = "errno 5"
stop_engine "error"
finish
