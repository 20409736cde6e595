#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Targets that report unreachable addresses. Runs in private network and mount namespaces.
set -u
if [ -z "${own_network:-}" ]; then
	exec env own_network=yes unshare --net --mount bash "$0" "$@"
fi
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs ip jq python3 qemu-io

state_is() { [ "$(ctl status --json | jq -r .state)" = "$1" ]; }
restart_pathd() { end_pathd && start_pathd; }

# Packets to any address that is not local are dropped.
ip -batch - <<IP || exit 1
link set lo up
link add near type veth peer name far
link set near up
link set far up
address add 192.0.2.1/24 dev near
neighbour add 192.0.2.254 lladdr 02:00:00:00:00:09 dev near
route add default via 192.0.2.254
IP

# ---- a portal that never responds ----

scripted_portals=2 start_scripted || exit 1
scripted portal "${scripted_ports[1]}" advertise 203.0.113.9:3260 >/dev/null
start_pathd - <<<$'[session]\nlogin-timeout = 600000'
check "dead portal: the login succeeds through the other portal" attach "${scripted_ports[0]}" --persistent
check "dead portal: the status is degraded" state_is degraded
check "dead portal: the hint shows the command" eval \
	'ctl status --json | grep -F "persistent acknowledge $attach_target --portal 203.0.113.9:3260"'
check "dead portal: persistent acknowledge succeeds" ctl persistent acknowledge "$attach_target"
check "dead portal: the status is ok" wait_until 30 state_is ok
check "dead portal: the login's options are changed" ctl login "$attach_target" --persistent-only --queue-depth 64
restart_pathd
check "dead portal: the acknowledgement survives that and a restart" wait_until 30 state_is ok
equals "dead portal: pathd still retries the login" "$(ctl session list --json | jq '.sessions | length')" 2
