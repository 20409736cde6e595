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
	kill -TERM $! 2>/dev/null
	wait $!
	status=$?
}
says() { grep -q "$2" "$work/$1.log" || { cat "$work/$1.log"; return 1; }; } # NAME TEXT

pathd auto first
check "auto: the kernel plane where the kernel has all of it" says first 'kernel plane: chosen because'
equals "and it ends in order" $status 0
pathd engine second
check "engine: as configured" says second 'engine plane: as configured'
pathd kernel third nsenter --net=/run/netns/tgt
check "kernel, in another network namespace: refused, with the reason" says third \
	'plane=kernel: the kernel.s iSCSI transport is in the first network namespace only'
equals "and with a failure" $status 1
pathd auto fourth nsenter --net=/run/netns/tgt
check "auto, in another network namespace: the engine, with the reason" says fourth \
	'engine plane: chosen because the kernel.s iSCSI transport is in the first network namespace'
