#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# On an unverified target, a connection with writes is kept during a fault of the network, because a drop would hold
# its I/O for 15 s. Its paths fail nevertheless. The host has default settings and two LUNs.
# Usage: brief-faults.sh [fence]
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs jq

has_write() { [[ $(<"/sys/block/$1/inflight") != *" 0" ]]; } # DISK
disk_of() { ctl path list --json | jq -r ".paths[] | select(.map == \"$1\" and .portal == \"10.0.$2.2:3260\").device"; } # MAP K
# Each job has about 1 s of work.
start_jobs() { # DD-OPTION…
	local k
	for k in 0 1 2 3; do
		dd bs=4k count=30 skip=$((k * 100)) seek=$((k * 100)) status=none "$@" &
		jobs+=($!)
	done
}
start_writers() { start_jobs if=/dev/zero "of=/dev/mapper/$map" oflag=direct; }
begin_fault() { # FAULT K…: while the first path K has a write
	local k disk
	disk=$(disk_of "$map" "$2") jobs=() began_us=${EPOCHREALTIME/./} drops_before=$(drops)
	start_writers
	nap 0.2
	wait_until 1 has_write "$disk" || { not_ok "$case: the path gets a write" "it has none"; exit 1; }
	began_ms=$(uptime_ms)
	for k in "${@:2}"; do fault "$1" on "$k"; done
}
elapsed_ms() { echo $(($(uptime_ms) - began_ms)); }
wait_for_jobs() {
	local pid failures=0
	for pid in "${jobs[@]}"; do wait "$pid" || failures=$((failures + 1)); done
	took_ms=$(elapsed_ms)
	equals "$case: no request fails" $failures 0
}
drops() { ctl session list --json | jq '[.sessions[].drops] | add'; }
problems() { ctl status --json | jq -r '[.problems[] | "\(.kind) \(.cause // .event)"] | join(", ")'; }
incidents() { ctl history --json | jq -r "[.incidents[] | select(.start_us >= $began_us) | \"\(.kind) \(.cause)\"] | join(\", \")"; }
# The pause closes the incidents, and keeps the path from becoming marginal.
check_recovery() {
	nap 15
	check_json "$case: all paths recover" 0 '.state == "ok" and .counts.paths_usable == 4' ctl status
	nap 160
}
read_new_blocks() { dd "if=/dev/mapper/$map" of=/dev/null bs=4k count=8 skip=1000 iflag=direct status=none; }

brief_fault() { # CASE FAULT SECONDS K…
	local k
	case=$1
	begin_fault "$2" "${@:4}"
	nap "$3"
	for k in "${@:4}"; do fault "$2" off "$k"; done
	wait_for_jobs
	at_most "$case: the writes continue without a write drain (ms)" "$took_ms" 4000
	equals "$case: no connection with writes is dropped" "$(drops)" "$drops_before"
	check_recovery
}
long_fault() { # CASE FAULT SECONDS-UNTIL-DETECTION PROBLEM
	case=$1
	begin_fault "$2" 1
	nap "$3"
	equals "$case: the status names the cause" "$(problems)" "$4"
	check "$case: the path has failed" has_active "$map" 1
	ctl policy set "$map" least-blocks >&2 &
	nap 2
	check "$case: a new table does not block new I/O" read_new_blocks
	equals "$case: the stall is no second problem" "$(problems)" "$4"
	equals "$case: the connection is still kept" "$(drops)" "$drops_before"
	wait_for_jobs
	at_least "$case: the writes get the minimum wait (ms)" "$took_ms" 15000
	at_most "$case: they wait no longer (ms)" "$took_ms" 17000
	equals "$case: the problem stays the same after the drop" "$(problems)" "$4"
	fault "$2" off 1
	check "$case: the default policy is restored" ctl policy set "$map" least-queue-depth
	check_recovery
	equals "$case: the history has one incident" "$(incidents)" "$4"
}
reset_after_fault() { # CASE FAULT
	case=$1
	begin_fault "$2" 1
	nap 2
	fault reset on 1
	fault "$2" off 1
	wait_for_jobs
	at_least "$case: the writes get the wait of a silence (ms)" "$took_ms" 15000
	check_recovery
}
writes_on_other_path() {
	local path
	case="writes only on the other path"
	path=$(ctl path list --json | jq -r ".paths[] | select(.map == \"$map\" and .portal == \"10.0.2.2:3260\").name")
	check "$case: the second path is preferred" ctl policy set "$map" failover --preferred "$path"
	jobs=()
	dd if=/dev/zero "of=/dev/mapper/$map" bs=4k count=300 oflag=direct status=none &
	dd if=/dev/zero "of=/dev/mapper/$map" bs=4k count=300 oflag=direct status=none &
	start_jobs "if=/dev/mapper/$other_map" of=/dev/null iflag=direct
	nap 0.2
	began_ms=$(uptime_ms)
	fault black on 1
	wait_for_jobs
	at_most "$case: the reads of another LUN move after path-timeout (ms)" "$took_ms" 3000
	fault black off 1
	check "$case: the default policy is restored" ctl policy set "$map" least-queue-depth
	check_recovery
}
flapping_link() {
	case="a flapping link"
	for _ in {1..5}; do
		begin_fault carrier 1
		nap 0.5
		fault carrier off 1
		wait "${jobs[@]}"
		nap 3
	done
	equals "$case: the status names the cause" "$(problems)" "interface carrier-flapping"
	check_json "$case: its paths become marginal" 0 '[.paths[] | select(.state == "marginal")] | length == 2' ctl path list
}
# Without systemd's store, the sessions are like those that pathd adopts from iscsid or from the initramfs.
restart_without_sockets() {
	end_pathd
	start_pathd
	case="a restart"
	check_recovery
}
# The periodic READ KEYS waits on the silent path when the fence begins.
fence_with_silent_path() { # K
	case="a fence while path $1 is silent"
	begin_fault black "$1"
	nap 1.1
	exits "$case: it succeeds" 0 pr fence b
	at_most "$case: it waits 8 s for LIO, but not for the drop (ms)" "$(elapsed_ms)" 12000
	equals "$case: the connection is still kept" "$(drops)" "$drops_before"
	equals "$case: the other node has no key" "$(registrations b one) $(registrations b two)" "0 0"
	fault black off "$1"
	wait_for_jobs
	check_recovery
	equals "$case: both paths keep their keys" "$(registrations a one) $(registrations a two)" "2 2"
	check "$case: the other node returns" on b pr unfence --without-reboot
}

network 3
load_modules sch_netem
in_target sysctl -q net.ipv4.conf.all.arp_ignore=1
for k in 1 2; do in_target tc qdisc add dev "t$k" root netem delay 30ms; done
start_udev
for disk in one two; do
	lio_disk $disk 64
	echo EXAMPLE >"$lio/core/fileio_0/$disk/wwn/vendor_id"
done
lio_target "$iqn" 1 one two
lio_portal 1 10.0.2.2
if [ "${1:-}" = fence ]; then
	. "$kernel_lib/reservations.sh"
	lio_portal 1 10.0.3.2
	start_a
	attach --portal 10.0.1.2 --portal 10.0.2.2
	start_node b 2
	on b attach --portal 10.0.3.2
	for disk in one two; do join_disk $disk a b; done
else
	start_pathd
	check "login succeeds" log_in 2
fi
map=mpath0 other_map=mpath1
check "both maps have two paths" wait_until 20 eval "has_active $map 2 && has_active $other_map 2" || exit
settle
nap 15 # pathd tests whether the portals share their sessions

if [ "${1:-}" = fence ]; then
	fence_with_silent_path 1
	fence_with_silent_path 2
	end_node b
	exit
fi
brief_fault "a flap" carrier 0.5 1
brief_fault "a brief silence" black 1.2 1
long_fault "a lost carrier" carrier 0.2 "interface no-carrier"
long_fault "a long silence" black 1.3 "portal timed-out"
reset_after_fault "a reset after a silence" black
reset_after_fault "a reset after a flap" carrier
writes_on_other_path

restart_without_sockets
brief_fault "a flap on an adopted session" carrier 0.5 1
restart_without_sockets
long_fault "a lost carrier on an adopted session" carrier 0.2 "interface no-carrier"

for name in $map $other_map; do check "$name does not queue" ctl map set "$name" --no-path fail; done
brief_fault "a flap without queueing" carrier 0.5 1
long_fault "a long silence without queueing" black 1.3 "portal timed-out"
case="both links flap without queueing"
begin_fault carrier 1 2
nap 1.2 # the kernel reports changes of the carrier only once in a second
check_json "$case: the status names both interfaces" 0 '[.problems[].cause] == ["no-carrier", "no-carrier"]' ctl status
fault carrier off 1
fault carrier off 2
wait_for_jobs
check_recovery
flapping_link
