#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Restarts the daemon under systemd, in virtual time, while the kernel holds its commands to a stuck LUN.
if [ "${1:-}" = run ]; then
	. /out/start
elif [ "${PATHD_GUEST:-}" = yes ]; then
	. "$PATHD_SOURCE/tests/kernel/systemd.sh"
	make_machine
	become_systemd "$(readlink -e "$0")"
else
	exec "$(dirname "$0")/../boot" --init --virtual-time "$0" init
fi
export PATHD_GUEST_WORK=/run/guest
mkdir -p $PATHD_GUEST_WORK /etc/pathd
. "$(dirname "$0")/../lib.sh"
trap 'echo $? >/out/status; sync /out/status; echo o >/proc/sysrq-trigger' EXIT

target=$PATHD_SOURCE/tests/targets/scripted/scripted-target
scripted() { "$target" --send "$work/scripted" "$@" >&2; }
has_waiter() { pgrep -x -P "$(systemctl show -P MainPID pathd)" pathd-wait; }
crash() { kill -KILL "$(systemctl show -P MainPID pathd)"; nap 1; wait_until 60 ctl status; }
check_restart() { # NAME COMMAND…
	local began=$SECONDS
	check "$1: the daemon restarts" "${@:2}"
	at_most "$1: the restart is quick (s)" $((SECONDS - began)) 5
}

network 2
spawn scripted.log nsenter --net=/run/netns/tgt "$target" --control "$work/scripted" \
	--port 10.0.1.2:3260 --port 10.0.2.2:3260 --name "$iqn" --tag-per-portal --lun 0=a1,16777216
wait_until 60 test -S "$work/scripted" || exit
check "the service starts" systemctl start pathd
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 60 || exit
settle

scripted portal 10.0.1.2 io_result '"08"' # BUSY
dd if="/dev/mapper/$map" of=/dev/null bs=4k count=8 iflag=direct status=none &
nap 12
check "a test read is stuck" has_waiter
check_restart BUSY systemctl restart pathd
nap 7
check "the path stays failed" has_active "$map" 1
check "the new daemon reports it" json_matches 0 '.state != "ok"' ctl status
check_restart "BUSY and SIGKILL" crash
scripted portal 10.0.1.2 io_result null
nap 30
scripted reset
nap 10
check "I/O works after a reset" timeout 60 dd if="/dev/mapper/$map" of=/dev/null bs=4k count=1 iflag=direct
check "no process waits any longer" eval '! pgrep -x pathd-wait'
