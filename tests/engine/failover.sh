#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs verified random reads and writes over four paths while paths are reset or drop all packets.
# No I/O may fail or take longer than the detection of the failure requires.
set -u
build=${1:?"usage: failover.sh BUILD"}
cd "$(dirname "$0")/../.." || exit 1
. tests/targets/targets.sh "$build"
. tests/engine/lib.sh
need fio

# The limits are far apart, so that the two cases are distinguishable even on a busy host or with a sanitizer.
# tests/bench/failover measures the actual times.
path_timeout_ms=2000
slack_ms=1300
targets_begin
null_portals=4 start_null --memory --size 256M || exit 1
start_proxy "${null_ports[@]}" || exit 1
# A write on a path that drops all packets waits for that path to recover, which is not measured here.
start_engine --path-timeout "$path_timeout_ms" --reinstate-timeout 60000 || exit 1

start_fio 300 --rw=randrw --verify=crc32c --verify_backlog=256 --size=128M
sleep 1
mark
proxy p0 reset >/dev/null
sleep 1
reset_ms=$(longest_since_mark)
mark
proxy p1 drop >/dev/null
sleep 4
black_ms=$(longest_since_mark)
proxy p1 pass >/dev/null
sleep 0.3
for round in 1 2 3 4 5 6 7 8; do
	proxy p$((round % 4)) reset >/dev/null
	sleep 0.1
done
kill -TERM "$fio_pid"
end_fio
status=$? # 128: stopped by this script, with no other error
check "fio reports no I/O error or data corruption" "$(grep -m1 -E 'error|verify' "$work/fio.log")" test $status -eq 128
echo "# longest I/O: reset $reset_ms ms, packets dropped $black_ms ms with path-timeout $path_timeout_ms"
check "failover from a reset path is immediate" "$reset_ms ms" test "$reset_ms" -le "$slack_ms"
check "failover from a path that drops all packets takes path-timeout" "$black_ms ms" \
	test "$black_ms" -le $((path_timeout_ms + slack_ms)) -a "$black_ms" -ge $((path_timeout_ms / 3))
stop_engine failover
finish
