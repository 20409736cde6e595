#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Kills and restarts pathd at random times during verified writes. I/O, sessions and tables must be
# unaffected, and the new daemon must handle events that occurred while none was running.
# Usage: crash.sh [KILLS [SEED]]; KILLS is a multiple of 5.
. "$(dirname "$0")/../lib.sh" "$@"

kills=${1:-15} seed=${2:-${PATHD_TEST_SEED:-20260101}}

# On a busy host, more I/O would starve the restarting daemon.

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
# Adoption must not wait for this timer.
start_pathd - <<CONF
[session]
reinstate-timeout = 10min
CONF
check "a persistent login succeeds" log_in 2 --persistent
check "a map with two paths is created" wait_map 2 20 || exit
check "no-path is set to queue" ctl map set "$map" --no-path queue
# Raise a path's failure count. A table reload would reset it to 0.
dmsetup message "$map" 0 fail_path "$(cat "/sys/block/$(disks_of 1)/dev")"
check "a path that was failed with dmsetup is reinstated" wait_until 20 has_active "$map" 2
counted=$(failures "$map")
sessions=$(kernel_sessions)
check "background I/O starts" start_traffic 1800

# True if pathd reports two logged-in sessions and a map with two usable paths.
adopted() { [ "$(sessions_up)" = 2 ] && has_usable "$map" 2; }
nap_below() { # MS; without a subshell, which would reseed RANDOM
	local seconds
	printf -v seconds 0.%03d $((RANDOM % $1))
	nap "$seconds"
}
RANDOM=$seed
for round in $(seq "$kills"); do
	nap_below 400
	kill_pathd
	nap_below 100
	start_pathd
	# Every fifth daemon may complete adoption. The others are killed during adoption.
	if [ $((round % 5)) = 0 ]; then
		wait_until 20 adopted || { not_ok "round $round: sessions and map are adopted" "$(ctl status | tr '\n' ' ')"; break; }
		check "round $round: I/O completes" io_completes
	fi
done
equals "the daemon is killed and restarted $kills times" "$round" "$kills"
check "sessions and map are adopted after the last restart" wait_until 20 adopted
equals "the restarts preserve the kernel sessions" "$(kernel_sessions)" "$sessions"
equals "the restarts do not reload the table" "$(failures "$map")" "$counted"
check "both paths are active" has_active "$map" 2
stop_traffic "no I/O error during $kills kills with verified writes"

# ---- events while no daemon is running ----

check "background I/O starts" start_traffic 1800
kill_pathd
check "I/O completes without the daemon" io_completes
: >"$work/pathd.conf"
fault reset on 1
nap 1
start_pathd
check "connection reset while no daemon ran: the session logs in again" wait_until 20 adopted
check "connection reset while no daemon ran: both paths are active" wait_until 20 has_active "$map" 2
kill_pathd
fault refuse on 2
nap 1
start_pathd
check "portal down at startup: one path is active" wait_until 20 has_active "$map" 1
fault refuse off 2
check "portal down at startup: its path recovers" wait_until 20 has_active "$map" 2
stop_traffic "no I/O error from connection failures while no daemon ran"
equals "the kernel sessions are unchanged after these failures" "$(kernel_sessions)" "$sessions"

# ---- clean shutdown ----

end_pathd
equals "clean shutdown: the sessions remain" "$(kernel_sessions)" "$sessions"
check "clean shutdown: the map remains" has_active "$map" 2
start_pathd
check "restart: sessions and map are adopted" wait_until 20 adopted
equals "restart: the kernel sessions are unchanged" "$(kernel_sessions)" "$sessions"
