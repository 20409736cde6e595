#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests sessions that are bound to interfaces. Two interfaces and two portals in one subnet give four paths.
# The test then disconnects one interface and kills the daemon.
. "$(dirname "$0")/../lib.sh" "$@"
traffic_iops=10

network 2
load_modules bridge
{
	echo "link add br0 type bridge"
	for k in 1 2; do
		echo "addr flush dev t$k"
		echo "link set t$k master br0"
		echo "addr add 10.0.$k.2/16 dev br0"
	done
	echo "link set br0 up"
} | ip -n tgt -batch -
for k in 1 2; do
	echo "addr flush dev i$k"
	echo "addr add 10.0.$k.1/16 dev i$k"
done | ip -batch -
echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_pathd - <<CONF
[session]
path-timeout = 10min
[map]
marginal-failures = 0
CONF
from() { # INTERFACE: counts the logged-in sessions that are bound to it and use it
	ctl session list --json | jq "[.sessions[] | select(.state == \"up\" and .from == \"$1\" and .interface == \"$1\")] | length"
}
has_from() { [ "$(from "$1")" = "$2" ]; }
check "login --from all succeeds" log_in 2 --from all
check "a map with four paths is created" wait_map 4 30 || exit
equals "two sessions use interface i1" "$(from i1)" 2
equals "two sessions use interface i2" "$(from i2)" 2

check "background I/O starts" start_traffic 600
fault carrier on 1
check "carrier loss fails only the paths of that interface, without a timeout" wait_until 10 has_active "$map" 2
equals "two sessions still use interface i2" "$(from i2)" 2
fault carrier off 1
check "the paths recover when the carrier returns" wait_until 30 has_active "$map" 4
check "the recovered sessions use interface i1" wait_until 20 has_from i1 2

sessions=$(kernel_sessions)
kill_pathd
start_pathd
check "adopted sessions keep their interface binding" wait_until 30 has_from i1 2
equals "the restart preserves the kernel sessions" "$(kernel_sessions)" "$sessions"
fault carrier on 1
check "carrier loss is detected on adopted sessions" wait_until 10 has_active "$map" 2
fault carrier off 1
check "the adopted sessions recover" wait_until 30 has_active "$map" 4
check "the adopted sessions use interface i1 after recovery" wait_until 20 has_from i1 2
stop_traffic "no I/O error during the carrier losses and the restart"
