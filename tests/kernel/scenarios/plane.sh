#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks which data plane pathd selects, and what it reports if the kernel data plane is unavailable.
. "$(dirname "$0")/../lib.sh" "$@"

network 1
pathd() { # PLANE NAME [PREFIX…]
	local plane=$1 name=$2
	shift 2
	mkdir -p "$work/$name"
	"$@" timeout 200 "$scenario_build/pathd/pathd" --plane "$plane" --run-dir "$work/$name/run" \
		--state-dir "$work/$name/state" >"$work/$name.log" 2>&1 &
	wait_until 10 grep -qE 'is ready|plane=kernel:' "$work/$name.log"
	! grep -q 'is ready' "$work/$name.log" || kill -TERM $! # a failed startup needs no signal
	wait $!
	status=$?
}
log_has() { grep -q "$2" "$work/$1.log" || { cat "$work/$1.log"; return 1; }; } # NAME TEXT

# Any user can run a program with this name.
cp /bin/sleep /tmp/multipathd
spawn impostor.log setpriv --reuid 65534 --regid 65534 --clear-groups /tmp/multipathd 300
check "an unprivileged process is named multipathd" wait_until 10 grep -qx multipathd "/proc/$spawned/comm"
pathd auto first
check "that process does not prevent the start" log_has first 'is ready'
check "auto: the kernel data plane is selected if the kernel supports it" log_has first 'kernel plane: chosen because'
equals "the daemon exits with 0 on SIGTERM" $status 0
pathd engine second
check "engine: the configured data plane is used" log_has second 'engine plane: as configured'
pathd kernel third nsenter --net=/run/netns/tgt
check "kernel, in another network namespace: startup fails and logs the reason" log_has third \
	'plane=kernel: the kernel.s iSCSI transport is available only in the initial network namespace'
equals "the failed startup exits with 4, after which systemd does not restart pathd" $status 4
pathd auto fourth nsenter --net=/run/netns/tgt
check "auto, in another network namespace: the engine is selected and the reason is logged" log_has fourth \
	'engine plane: chosen because the kernel.s iSCSI transport is available only in the initial network namespace'
