#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Configuration files may be on a disk that hangs. Only the reload may block on them.
set -u
. "$(dirname "$0")/lib.sh" "$1"

start_pathd - <<<'[session]'
ctl_with_timeout() { timeout 30 "$scenario_build/tools/pathctl" --socket "$work/run/pathd.sock" "$@"; }
check "reload succeeds" ctl_with_timeout reload
# Opening a FIFO blocks until a writer opens it.
rm "$work/pathd.conf"
mkfifo "$work/pathd.conf"
for reload in 1 2 3 4 5; do
	kill -HUP "$pathd_pid"
	check "the daemon responds while reload $reload hangs" ctl_with_timeout status
done
check "a change is stored while reloads hang" ctl_with_timeout node set --name iqn.2026-01.org.example:other
check "a second change is stored while reloads hang" ctl_with_timeout node set --name iqn.2026-01.org.example:third
end_pathd
