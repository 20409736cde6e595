#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Under load, the status names a path with a high latency, a low bandwidth or packet loss, but not a
# saturated one. tests/unit/dsm/path/test-slow-path-load.c has more policies and loads.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"

network 2
load_modules sd_mod dm-mod sch_netem sch_tbf xt_statistic
start_udev
lio_disk one 16
lio_target "$iqn" 2 one
start_pathd
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit

shape() { in_target tc qdisc replace dev "t$1" root "${@:2}"; } # K QDISC…
second_is() { ctl path list --output portal,state | grep -qE "^10.0.2.2:3260\s+$1"; } # STATE
start_load() { # DEPTH SIZE [OPTION…]
	spawn load.log qemu-img bench -f raw -t none -i native -d "$1" -s "$2" -c 10000000 "${@:3}" "/dev/mapper/$map"
	load_pid=$spawned
}
stop_load() { kill "$load_pid" && wait "$load_pid"; }
is_named() { # SITUATION: then stops the load
	for _ in {1..30}; do
		nap 3
		! second_is marginal || break
	done
	check_json "$1: the status names the portal" 0 \
		'.problems | length == 1 and .[0].object == "10.0.2.2:3260"' ctl status
	check "$1: the path is slow" has_problem path-slow '[0-9] ms.*[0-9] ms'
	equals "$1: the path has its own group behind the other" \
		"$(ctl path list --json | jq -c '[.paths[] | select(.in_use).portal]')" '["10.0.1.2:3260"]'
	stop_load
}
repair() { # SITUATION
	for k in 1 2; do shape $k netem delay 10ms; done
	nap 70 # longer than marginal-hold, and than the minute in which a relapse causes it
	check "$1: the path returns after the repair" wait_until 30 second_is up
}

# The delay of the first path limits the CPU time of this script.
shape 1 netem delay 10ms
ctl policy set "$map" round-robin >/dev/null
shape 2 netem delay 300ms
start_load 32 4k
is_named "30 times the latency, round robin"
repair "30 times the latency"

shape 2 tbf rate 10mbit burst 32k latency 50ms
shape 1 netem delay 3ms
start_load 1 256k
is_named "10 Mbit/s"
nap 60
check "10 Mbit/s: the idle path stays marginal" second_is marginal
repair "10 Mbit/s"

ctl policy set "$map" failover --preferred 10.0.2.2 >/dev/null
shape 2 netem delay 300ms
start_load 8 64k
is_named "30 times the latency, failover"
repair "failover"

ctl policy set "$map" round-robin --reset >/dev/null
# Without segmentation offload, the filter drops single packets.
ip link set i2 gso_max_segs 1 && in_target ip link set t2 gso_max_segs 1
shape 1 netem delay 1ms
shape 2 netem delay 1ms
for chain in "PREROUTING -i" "OUTPUT -o"; do
	in_target iptables-legacy -t raw -A $chain t2 -m statistic --mode random --probability 0.1 -j DROP
done
start_load 4 16k
is_named "10 % packet loss"
check_json "10 % packet loss: the session counts retransmissions" 0 \
	'[.sessions[] | select(.portal == "10.0.2.2:3260").stats.retransmissions] | .[0] > 0' ctl session list
in_target iptables-legacy -t raw -F
repair "10 % packet loss"

reports=$(event_count path-slow)
shape 1 netem rate 5mbit
shape 2 netem rate 4mbit
start_load 16 16k
nap 40
stop_load
equals "saturated links are not reported" "$(event_count path-slow)" "$reports"
