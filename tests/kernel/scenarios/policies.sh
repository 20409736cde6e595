#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks the dm-multipath table of each policy, switches policies during verified I/O, and injects faults
# during table loads.
. "$(dirname "$0")/../lib.sh" "$@"

network 4
start_udev
lio_disk one 64
lio_target "$iqn" 4 one
start_pathd
loaded=$(cut -d ' ' -f 1 /proc/modules)
for selector in round_robin queue_length service_time; do
	check "the $selector module is loaded at startup" grep -qx "dm_$selector" <<<"$loaded"
done
check "login succeeds" log_in 4
check "a map with four paths is created" wait_map 4 20 || exit
mapfile -t paths < <(ctl path list --names)
equals "path list prints four path names" "${#paths[@]}" 4

# Prints the path groups of the kernel's table as "SELECTOR:PATHS SELECTOR:PATHS".
groups() {
	dmsetup table "$map" | awk '{
		for (i = 4; i <= NF; i++)
			if ($i ~ /^(round-robin|queue-length|service-time|historical-service-time|io-affinity)$/)
				words = words (words == "" ? "" : " ") $i ":" $(i + 2)
		print words }'
}
read -ra path_disks <<<"$(disks_of)"
# Sets $spread to the sectors written by each disk since $written_before. True if the total is at least
# SECTORS.
has_written() { # SECTORS
	local index stat sum=0
	for index in "${!path_disks[@]}"; do
		read -ra stat <"/sys/block/${path_disks[index]}/stat"
		spread[index]=$((stat[6] - ${written_before[index]:-0}))
		sum=$((sum + spread[index]))
	done
	[ $sum -ge "$1" ]
}
count_from_here() {
	written_before=()
	has_written 0
	written_before=("${spread[@]}")
}
busy_disk_count() { # the number of disks that handled a significant share of the writes
	local sectors n=0
	for sectors in "${spread[@]}"; do
		[ "$sectors" -lt 100 ] || n=$((n + 1))
	done
	echo $n
}
equals "the default policy is least-queue-depth" "$(groups)" "queue-length:4"
check "background I/O starts" start_traffic 600
policy() { # NAME GROUPS DISKS [OPTION…]
	local name=$1 groups=$2 disks=$3
	shift 3
	check "$name: policy set succeeds" ctl policy set "$map" "$name" "$@"
	check "$name: the table has the expected path groups when the command returns" eval '[[ $(groups) == $groups ]]'
	equals "$name: four paths are active" "$(active_paths "$map")" 4
	count_from_here
	wait_until 10 has_written 2000 || not_ok "$name: writes continue" "${spread[*]}"
	equals "$name: the expected number of disks handle writes" "$(busy_disk_count)" "$disks"
	echo "$name: $(groups); ${spread[*]}" >&2
}
policy round-robin "round-robin:4" 4
policy failover "*:1 *:1 *:1 *:1" 1
policy least-queue-depth "queue-length:4" 4
policy least-blocks "service-time:4" 4
policy weighted-paths "*:1 *:1 *:1 *:1" 1 --weight "${paths[0]}=4" --weight "${paths[1]}=3" \
	--weight "${paths[2]}=1" --weight "${paths[3]}=2"
policy round-robin-subset "round-robin:2 *" 2 --primary "${paths[0]},${paths[1]}" \
	--standby "${paths[2]},${paths[3]}"
policy round-robin "round-robin:4" 4
refused "the reply explains the policy of an ALUA LUN" "round-robin-subset replaces round-robin.*ALUA" 0 \
	ctl policy set "$map" round-robin
stop_traffic "policy changes during I/O: no I/O error"

# ---- a path fails during a table load ----

check "background I/O starts for the table load tests" start_traffic 600
names=(failover round-robin least-blocks least-queue-depth)
kinds=(reset refuse disabled)
for round in $(seq 12); do
	k=$((1 + round % 4)) kind=${kinds[round % 3]}
	ctl policy set "$map" "${names[round % 4]}" >/dev/null 2>&1 &
	setter=$!
	nap 0.0$((round % 5))
	fault "$kind" on $k
	nap 0.3
	fault "$kind" off $k
	wait $setter
	wait_until 15 has_active "$map" 4 || not_ok "round $round, $kind: all paths recover" "$(path_states "$map")"
done
check "path failures during twelve table loads: all paths recover" has_active "$map" 4
stop_traffic "path failures during twelve table loads: no I/O error"
