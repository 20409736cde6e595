#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: a portal was added by its DNS name, and SendTargets returns the IP address, as most
# targets do. The target restarts with another address, and DNS has the new one.
# Right result: if all sessions of a target stay down, pathd repeats the discovery and logs in at the
# new address within 45 s. `portal refresh` or a restart of pathd has the same effect.
. "$(dirname "$0")/lib/host.sh"
fails_today read=timeout read-after-refresh=timeout read-after-restart=1

map_serves_io() { [ -S "$work/run/nbd/$map.sock" ] && io_succeeds 5 "read 0 4k"; }
setup ip address add 192.0.2.2/32 dev lo
setup ip address add 192.0.2.3/32 dev lo
echo "192.0.2.2 nas.example.org" >"$work/hosts"
setup mount --bind "$work/hosts" /etc/hosts
start_model 192.0.2.2:3260 <<<'Case = Target'
setup log_in nas.example.org --persistent
echo "192.0.2.3 nas.example.org" >"$work/hosts"
restart_model 192.0.2.3:3260
io 45 "read 0 4k"
expect read "$result" ok
setup ctl portal refresh
io 10 "read 0 4k"
expect read-after-refresh "$result" ok
end_pathd
start_pathd
expect_success read-after-restart within 8 map_serves_io
finish
