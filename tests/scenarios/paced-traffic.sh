#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The fixtures use little CPU time while they wait, also if each sleep ends late, as on a busy machine.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs fio jq

# Each sleep may now last 20 ms longer, which is the whole pause between two requests.
echo 20000000 >/proc/self/timerslack_ns
printf '%s\n' '[paced]' ioengine=null size=1M rate_iops=50 time_based=1 runtime=2 >"$work/traffic.fio"
mark_traffic() { :; }
traffic_runs() { :; }
run_traffic
end_traffic "fio sends its requests"
at_most "fio's CPU use between them (%)" "$(sed -n '/^{/,$p' "$work/fio.json" | jq '.jobs[0] | .usr_cpu + .sys_cpu | floor')" 10

slow_poll() { # takes 0.3 s, and succeeds the fifth time
	epoch_ms >>"$work/polls"
	sleep 0.3
	[ "$(wc -l <"$work/polls")" = 5 ]
}
wait_until 10 slow_poll
at_least "wait_until pauses for as long as a poll took, so polls start this far apart (ms)" \
	"$(awk 'NR > 1 { print $1 - last } { last = $1 }' "$work/polls" | sort -n | head -n 1)" 600
