#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Part of tests/bench/commands: runs commands on an engine host with 20 LUNs on each target, and two paths to each LUN.
# Prints lines "sample NAME cost=N": the CPU time of the command and the daemon in microseconds, or the memory in KiB.
# Usage: commands-engine.sh BUILD LUNS
[ -n "${isolated:-}" ] || exec env isolated=yes "$(dirname "$0")/../lib/isolate" bash "$0" "$@"
. "$(dirname "$0")/../scenarios/lib.sh" "$1"
luns=$2
export PATHD_SOCKET=$work/run/pathd.sock PATH=$scenario_build/tools:$PATH

daemon_us() { cat /proc/"$pathd_pid"/task/*/schedstat | awk '{ sum += $1 } END { printf "%d\n", sum / 1000 }'; }
cost() { # NAME COMMAND…
	local before TIMEFORMAT='%3U %3S' own
	before=$(daemon_us)
	own=$({ time "${@:2}" >/dev/null 2>"$work/errors"; } 2>&1) || not_ok "$1" "$(head -1 "$work/errors")"
	echo "sample $1 cost=$(($(daemon_us) - before + $(awk '{ printf "%d", ($1 + $2) * 1e6 }' <<<"$own")))"
}
has_all_paths() { json_matches 0 ".counts.paths_usable == 2 * $luns" ctl status; }
wait_for_paths() { # polls rarely, because each query costs the daemon time
	for _ in {1..120}; do
		sleep 1
		! has_all_paths >/dev/null || return 0
	done
	not_ok "all paths are usable" "$(ctl status)"
	exit 1
}
log_in() { pathctl portal add "127.0.0.1:${null_ports[0]}" && pathctl login --all --persistent; }

ulimit -n "$(ulimit -Hn)"
null_portals=2 start_null --tpgt-per-portal --distinct --targets $((luns / 20)) --luns 20 || exit 1
start_pathd
cost login log_in
wait_for_paths
echo "sample memory cost=$(awk '$1 == "VmRSS:" { print $2 }' "/proc/$pathd_pid/status")"
for list in map path session target lun; do
	cost $list-list pathctl $list list
done
cost map-show pathctl map show
cost metrics pathd-metrics
cost policy-set-all pathctl policy set --all round-robin
cost reload pathctl reload
end_pathd
start_pathd
wait_for_paths
echo "sample restart cost=$(daemon_us)"

mkdir -p "$work/root/etc/multipath"
echo 'defaults {
	user_friendly_names yes
}' >"$work/root/etc/multipath.conf"
pathctl map list --json | jq -r '.maps[] | "\(.name) \(.wwid)"' >"$work/root/etc/multipath/bindings"
cost import pathctl import --root "$work/root"
cost logout pathctl logout --all
