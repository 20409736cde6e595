#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Like FreeBSD's CTL with two controllers, the array binds each registration to a numbered slot. One controller restarts,
# and the nodes log in to it in another order, so they get each other's registrations there.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
. "$(dirname "$0")/scripted.bash"
node_list=1=a,2=b,3=c lun=$(scripted_lun scripted-0) map=mpath0

restart_controller() { # NODE…: the nodes log in again in this order
	local node pid logins
	for node; do pid=pid_$node && kill -STOP "${!pid}"; done
	scripted forget "${scripted_ports[0]}" >/dev/null
	for node; do
		logins=$(logins "${scripted_ports[0]}") pid=pid_$node
		kill -CONT "${!pid}"
		wait_until 3 target_log_has $((logins + 1)) "^login ${scripted_ports[0]}"
		check "order $*: node $node uses both paths again" on "$node" wait_until 3 has_usable $map 2
	done
	equals "order $*: each node has two registrations" "$(scripted_keys 0)" 1,1,2,2,3,3
	for node; do
		check "order $*: node $node can write" writes "$node" "$lun"
		check "order $*: node $node need not reboot" watchdog "$node"
	done
}

scripted_portals=2 start_scripted --profile strict --tag-per-portal --set 'controllers=[1,2]' --set tpgs=1 \
	--set 'alua={"1":0,"2":0}' --set slot_keys=true --set status=none || exit 1
id=0
for node in a b c; do
	start_node $node $((++id))
	for port in "${scripted_ports[@]}"; do node_log_in $node scripted "$port"; done
	join_luns $node "$lun"
	check "node $node is registered on both paths" on $node wait_until 3 has_registered 2
done
restart_controller b a c # two nodes swap
restart_controller a c b # three nodes rotate
check "node a fences node b" agent a off b
equals "the fence removes only the registrations of node b" "$(scripted_keys 0)" 1,1,3,3
cannot_write "node b cannot write" b "$lun"
end_nodes a b c
