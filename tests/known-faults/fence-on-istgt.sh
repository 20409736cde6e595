#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: two nodes use istgt, which does not respond for a little over a second while it resets a LUN.
# Right result: a fence succeeds with default settings. A reset that pathd requested is limited by
# command-timeout, not by path-timeout.
. "$(dirname "$0")/lib/host.sh"
. "$PATHD_SOURCE/tests/lib/fencing.sh"
fails_today fence=1 dropped-connections

truncate -s 16M "$work/disk"
istgt_portals=2 setup start_istgt "$work/disk"
start_node a 1
start_node b 2
for node in a b; do
	setup on $node ctl portal add "127.0.0.1:${istgt_ports[0]}"
	setup on $node ctl login "$istgt_iqn"
	map=$(on $node maps)
	setup on $node wait_until 4 is_state joined
done
for node in a b; do
	setup set_arbiter $node "$(on a map_field "$map" identity)"
done
sleep 2 # until alpha has read beta's key
expect_success fence agent a off b
expect_at_most dropped-connections "$(on a ctl session list --json | jq "[.sessions[].drops] | add")" 0
finish
