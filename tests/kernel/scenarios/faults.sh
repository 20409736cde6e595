#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Injects each kind of fault during verified I/O on four paths. There must be no I/O error, the path must
# fail, I/O must complete on the other paths while the fault is active, and the path must recover.
# test-netlink-watch.c and test-reconnect-backoff.c check the exact times, and tests/bench/failover measures them.
. "$(dirname "$0")/../lib.sh" "$@"

# The limit in ms for an I/O on an unresponsive path. pathd needs path-timeout, which is 1 s.
case $PEER in
debian) silent_limit=30000 ;;
*) silent_limit=8000 ;;
esac
network 4
start_udev
lio_disk one 64
lio_target "$iqn" 4 one
# The first three portals form one group, so that if one fails, the others can confirm the write drain.
for k in 2 3; do
	lio_no_portal "$k" "10.0.$k.2"
	lio_portal 1 "10.0.$k.2"
done
start_initiator
check "login succeeds" log_in 4
check "a map with four paths is created" wait_map 4 20 || exit

start_traffic 600 || not_ok "background I/O starts" "$(tail -1 "$work/fio.log")"
declare -A began=() lasted=() limits=()

fail_over() { # KIND K
	local before
	before=$(failures "$map")
	fault "$1" on "$2"
	check "$1: the path fails" wait_until 10 failed_since "$before"
	# A disabled portal group reports that it is out of service, so unacknowledged writes wait until it
	# returns.
	[ "$1" = disabled ] || check "$1: I/O completes during the fault" io_completes
	at_least "$1: the other three paths stay active" "$(active_paths "$map")" 3
	fault "$1" off "$2"
	check "$1: the path recovers" wait_until 10 has_active "$map" 4
	[ "$1" != disabled ] || check "$1: I/O completes afterwards" io_completes
}
time_out() { # KIND K [EXTRA-MS]: a fault that only path-timeout detects
	began[$1]=$(epoch_ms) limits[$1]=$((silent_limit + ${3:-0}))
	fail_over "$1" "$2"
	lasted[$1]=$(($(epoch_ms) - ${began[$1]}))
}
configure() { # LINE...: options for [session]
	[ "$PEER" = pathd ] || return 0
	printf '%s\n' '[session]' "$@" '[map]' 'marginal-failures = 0' >"$work/pathd.conf"
	check "reload succeeds with ${*:-the default timers}" ctl reload
}
failed_since() { [ "$(failures "$map")" -gt "$1" ]; }
# The kernel repeats its ARP request for the portal only every ten minutes, and ignores requests from the portal.
slow_arp() { # K
	echo 600000 >"/proc/sys/net/ipv4/neigh/i$1/retrans_time_ms"
	echo 8 >"/proc/sys/net/ipv4/conf/i$1/arp_ignore"
}

# These faults are reported by TCP, the interface or the SCSI layer: failover must not wait for a timer.
configure 'path-timeout = 10min' 'reinstate-timeout = 10min'
fail_over reset 1
fail_over refuse 2
fail_over cable 3
fail_over disabled 4
fail_over offline 1

configure
time_out black 3
time_out black-to 4 14000 # the only portal of its group: unconfirmed writes wait 15 s in all
time_out black-from 1
[ "$PEER" != pathd ] || slow_arp 2
time_out carrier 2

stop_traffic "no I/O error during any of the faults"
for kind in "${!began[@]}"; do
	at_most "$kind: longest I/O latency (ms)" "$(stall "${began[$kind]}" "${lasted[$kind]}")" "${limits[$kind]}"
done
equals "all sessions are logged in" "$(session_states)" "LOGGED_IN LOGGED_IN LOGGED_IN LOGGED_IN"
