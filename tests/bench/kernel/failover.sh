#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Guest side of tests/bench/failover: injects faults on the paths of one map while fio reads and writes.
# Prints a line "sample FAULT KEY=VALUE…" for each fault; see failover.py.
# Usage: failover.sh [--warm SECONDS] [--path-timeout MS] [OPTION] FAULT:TIMES:SECONDS…
#   FAULT        a KIND of fault(), all-KIND (on all paths together), none, or logout (the target
#                requests a logout; needs --scripted)
#   --scripted   use the scripted target instead of LIO
#   --separate   give each portal its own portal group, and send only writes
#   --unverified give LIO an unknown vendor, so that the minimum wait applies, and send only writes
#   --warm       time for the other initiators to reach their longest path check interval
. "$PATHD_SOURCE/tests/kernel/lib.sh"
paths=4 warm=3 target=lio path_timeout=1000 groups=1 pattern=randrw vendor=LIO-ORG
# Reads and writes per second for each job. This rate leaves the emulated CPU idle half of the time. Without
# a limit, the longest I/O would only measure the wait for the CPU.
rate=10
while [ $# -gt 0 ]; do
	case $1 in
	--warm) warm=$2; shift ;;
	--path-timeout) path_timeout=$2; shift ;;
	--separate) groups=$paths pattern=randwrite ;;
	--unverified) vendor=EXAMPLE pattern=randwrite ;;
	--scripted) target=scripted ;;
	*) break ;;
	esac
	shift
done

printf '[session]\npath-timeout = %sms\n' "$path_timeout" >"$work/pathd.conf"

# Each job has one outstanding I/O. With more, fio waits for all of them before it checks its rate again.
start_fio() {
	rm -f "$work"/lat_*.log "$work/fio.json"
	(cd "$work" && exec fio --name=failover --filename="/dev/mapper/$map" --direct=1 --ioengine=psync \
		--thread --numjobs=8 --rw=$pattern --bs=4k --size=32M --runtime=600 --time_based \
		--rate_iops=$rate,$rate --continue_on_error=all --write_lat_log=lat --log_unix_epoch=1 --clocksource=clock_gettime \
		--group_reporting --output-format=json --output=fio.json) >"$work/fio.log" 2>&1 &
	fio_pid=$!
	read -r _ traffic_sectors _ <<<"$(sectors)"
	wait_until 30 traffic_runs || not_ok "traffic" "$(tail -1 "$work/fio.log")"
	nap 1
}
scripted() {
	python3 "$PATHD_SOURCE/tests/targets/scripted/scripted-target" --send "$work/scripted.sock" "$@"
} >>"$work/scripted.log"
start_scripted() {
	local k portals=()
	for k in $(seq "$paths"); do
		portals+=(--port "10.0.$k.2:3260")
	done
	spawn scripted.log nsenter --net=/run/netns/tgt python3 \
		"$PATHD_SOURCE/tests/targets/scripted/scripted-target" --control "$work/scripted.sock" \
		--name "$iqn" "${portals[@]}" --lun "0=unit-a,$((64 << 20))"
	wait_until 20 test -S "$work/scripted.sock"
}
set_fault() { # KIND on|off PATH…
	local k kind=$1 switch=$2
	shift 2
	for k; do
		case $kind in
		none) ;;
		logout) [ "$switch" = off ] || scripted async 1 0 0 3 "10.0.$k.2" ;;
		*) fault "$kind" "$switch" "$k" ;;
		esac
	done
}
# Logs a timestamp without forking, which would delay the I/O that is being measured.
mark() {
	epoch_ms >/dev/null
	echo "$epoch_ms $*" >>"$work/faults.log"
}
# Injects a fault on the path that TURN selects, or on all paths.
one_fault() { # FAULT TURN SECONDS
	local kind=${1#all-} k=$(($2 % paths + 1))
	[ "$kind" = "$1" ] || k=$(seq -s ' ' "$paths")
	mark harmed "$1" "$k"
	# shellcheck disable=SC2086
	set_fault "$kind" on $k
	nap "$3"
	# shellcheck disable=SC2086
	set_fault "$kind" off $k
	mark healed
	wait_until 60 has_active "$map" $paths || not_ok "$1" "paths are $(path_states "$map")"
	nap 1
}

network $paths
if [ $target = lio ]; then
	lio_disk one 64
	# multipathd has the same timers for every vendor, but would use only one path of an unknown one.
	[ "$PEER" != pathd ] || echo $vendor >"$lio/core/fileio_0/one/wwn/vendor_id"
	# In a shared portal group, another portal can confirm the write drain.
	lio_target "$iqn" $groups one
	for k in $(seq $((groups + 1)) $paths); do
		lio_portal 1 "10.0.$k.2"
	done
else
	start_scripted
fi
start_udev
start_initiator || { not_ok "start" "$PEER"; exit 1; }
check "log in" log_in $paths || exit 1
check "map" wait_map $paths 60 || exit 1
nap "$warm"
for item in "$@"; do
	IFS=: read -r name times seconds <<<"$item"
	: >"$work/faults.log"
	: >"$work/watch.log"
	python3 "$PATHD_SOURCE/tests/bench/kernel/failover.py" watch "$map" >"$work/watch.log" 2>>"$work/log" &
	watch_pid=$!
	start_fio
	for turn in $(seq "$times"); do
		one_fault "$name" "$turn" "$seconds"
	done
	kill -TERM "$fio_pid"
	wait "$fio_pid"
	kill "$watch_pid"
	wait "$watch_pid" 2>/dev/null
	(cd "$work" && python3 "$PATHD_SOURCE/tests/bench/kernel/failover.py" report)
	cp "$work/watch.log" "$work/watch-$name.log"
	cp "$work/faults.log" "$work/faults-$name.log"
	# Clear the failure history, or the next kind of fault would make the paths marginal.
	[ "$PEER" != pathd ] || for k in $(seq $paths); do
		check "path $k is reinstated" ctl path reinstate "$k:0"
	done
done
# With boot --keep, the times of these events and those in faults-*.log show where a stall was spent.
[ "$PEER" != pathd ] || ctl events --past --json >"$work/events.log"
