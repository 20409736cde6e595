#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: an array reports two portals. One of them drops all packets when the administrator
# creates a persistent login.
# Right result: `pathctl login` returns within 10 s. The state in `pathctl status` is not ok while a
# persistent login has no session.
. "$(dirname "$0")/lib/host.sh"
fails_today state=ok

start_model 127.0.0.{1,2}:3260 <<<'Case = Target'
setup iptables -A INPUT -d 127.0.0.2 -j DROP
start_pathd
setup ctl portal add 127.0.0.1
begin=$(now_ms)
ctl login "$iqn" --persistent
expect_at_most login-ms $(($(now_ms) - begin)) 10000
setup wait_until 2 has_usable "$(maps)" 1
within 3 eval '[ "$(daemon_state)" != ok ]'
expect state "$(daemon_state)" degraded
finish
