#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that a guest changes no file of the host and leaves no process or directory behind, however it
# exits. This script runs on the host.
set -u
kernel=$(cd "$(dirname "$0")/.." && pwd)
. "$kernel/../lib/checks.sh"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export TMPDIR=$work PATHD_KERNEL_LOGS=$work/logs
marker=/etc/pathd-guest-was-here

cat >"$work/writes.sh" <<SCRIPT
echo "ok it began"
echo yes >$marker && echo "ok it writes to /etc"
\${1:-true}
echo "not ok it fails: as it should"
SCRIPT
left() { # prints the remains of a guest in $work
	ls -d "$work"/pathd-guest.* 2>/dev/null
	# shellcheck disable=SC2009 # pgrep cannot tell a zombie
	ps -eo stat,args | grep -v '^Z' | grep -F "$work/pathd-guest" | grep -v grep
}
gone() { [ -z "$(left)" ]; }
eventually() { # COMMAND…
	for _ in $(seq $((600 * checks_timeout_factor))); do
		"$@" && return
		sleep 0.05
	done
	return 1
}
nothing_left() { # WHEN
	if eventually gone; then
		ok "$1: no process or directory is left"
	else
		not_ok "$1: no process or directory is left" "$(left | head -3 | tr '\n' ' ')"
	fi
}

"$kernel/boot" "$work/writes.sh" >"$work/out" 2>"$work/err"
equals "the guest's result lines are forwarded" "$(cat "$work/out")" "ok it began
ok it writes to /etc
not ok it fails: as it should"
check "the guest does not modify host files" test ! -e $marker
check "the logs are kept after a failure" test -s "$work/logs/kernel-writes/dmesg"
nothing_left "after a normal exit"

"$kernel/boot" --limit 20 "$work/writes.sh" "sleep 100" >"$work/out" 2>"$work/err"
check "the time limit is enforced and reported" grep -q '^not ok writes: the scenario did not finish within 20 s' "$work/out"
check "the process list is saved at the time limit" grep -q 'sleep 100' "$work/logs/kernel-writes/processes"
nothing_left "after the time limit"

# Each guest has a separate output file. A line from an earlier guest would trigger the signal too early,
# while the forked shell still has this script's trap.
for signal in TERM KILL; do
	"$kernel/boot" "$work/writes.sh" "sleep 1000" >"$work/out.$signal" 2>"$work/err" &
	booted=$!
	eventually grep -qs "ok it writes" "$work/out.$signal" || not_ok "the guest boots" "$(head -3 "$work/err")"
	check "before SIG$signal: the guest is running" test -n "$(left)"
	kill -$signal $booted
	wait $booted 2>/dev/null
	nothing_left "after SIG$signal"
done

"$kernel/boot" "$work/writes.sh" "eval echo c >/proc/sysrq-trigger" >"$work/out" 2>"$work/err"
nothing_left "after a crash"
