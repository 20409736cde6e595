#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: two nodes with `rejoin = yes` share two LUNs. beta loses its storage network, and alpha
# fences it. The array restarts and loses all registrations. Then beta's network recovers.
# Right result: beta cannot write. If beta registers again, alpha removes its key.
. "$(dirname "$0")/lib/cluster.sh"
fails_today fenced-node-writes=yes

start_array one 2 1
setup start_proxy "${portal_one##*:}"
start_node a 1 "rejoin = yes"
start_node b 2 "rejoin = yes"
setup node_log_in a one
setup node_log_in b one "127.0.0.1:${proxy_ports[0]}"
wait_states a "joined joined"
wait_states b "joined joined"
setup proxy p0 down
setup agent a off beta
restart_array one 2 1
within 20 has_states a "lost lost"
setup proxy p0 pass
within 10 has_states b "lost lost"
within 20 has_states b "joined joined"
expect_beta_fenced 0 11
finish
