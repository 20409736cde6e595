#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A fence must not report success while the node can still write: because the node list has the wrong ID, or
# because a second gateway has its own keys. It succeeds once the cause is removed.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
reservation=yes # the nodes cannot see each other's keys

# ---- the node list gives node b the ID 2, but it registers as node 4 ----

start_array one 1 1
arbiter=$(tgt_wwid 11)
start_node a 1
start_node b 4
for node in a b; do
	node_log_in $node one
	check "node $node joins" reaches $node joined 11 || exit
done
refused "wrong ID: the fence fails and names the unlisted node" "node 4" 1 agent a off b
refused "wrong ID: monitor fails" "node 4" 1 agent a monitor
check "wrong ID: node b is not fenced" writes b 11
printf '1 a\n4 b\n' >"$work/nodes"
check "corrected ID: monitor succeeds" agent a monitor
check "corrected ID: the fence succeeds" agent a off b
cannot_write "corrected ID: node b cannot write" b 11
check "corrected ID: node b is unfenced" unfence_now b

# ---- two gateways export one WWID, with separate keys and without distinct target port groups ----

volume=iqn.2026-01.org.example:volume
gateways=()
for _ in 1 2; do
	start_null --name $volume --serial same --memory --size 1M || exit 1
	gateways+=("${null_ports[0]}")
done
node_log_in a volume "${gateways[0]}"
wwid=$(on a ctl map list --json | jq -r '.maps[] | select(.serial == "same-0000") | .wwid')
lun=${wwid: -2}
check "gateways: node a joins through the first" reaches a joined "$lun"
node_log_in b volume "${gateways[1]}"
check "gateways: node b joins through the second" reaches b joined "$lun"
node_log_in a volume "${gateways[1]}"
node_log_in b volume "${gateways[0]}"
check "gateways: node a reports that their keys differ" reaches a split "$lun"
exits "gateways: monitor fails" 1 agent a monitor
kill -STOP "$pid_b"
exits "gateways: the fence fails" 1 agent a off b
kill -CONT "$pid_b"
check "gateways: node b withdraws, because it was fenced on the arbiter" reaches b fenced 11
cannot_write "gateways: node b cannot write" b "$lun"

for node in a b; do
	check "one gateway: node $node logs out of the second" on $node ctl logout $volume --portal "127.0.0.1:${gateways[1]}"
done
check "one gateway: node b is unfenced" wait_until 3 unfence_now b
check "one gateway: node b can write" writes b "$lun"
check "one gateway: monitor succeeds" wait_until 3 agent a monitor
check "one gateway: the fence succeeds" agent a off b
equals "one gateway: only node a is registered" "$(nodes_on a "$lun")" 1
cannot_write "one gateway: node b cannot write" b "$lun"
end_nodes a b

# ---- the arbiter itself has two such gateways ----

gateways=()
for _ in 1 2; do
	start_null --name $volume --serial same --memory --size 1M || exit 1
	gateways+=("${null_ports[0]}")
done
arbiter=$wwid
printf '1 c\n2 d\n' >"$work/nodes"
start_node c 1
start_node d 2
node_log_in c volume "${gateways[0]}"
check "split arbiter: node c joins through the first gateway" reaches c joined "$lun"
node_log_in d volume "${gateways[1]}"
check "split arbiter: node d joins through the second gateway" reaches d joined "$lun"
node_log_in c volume "${gateways[1]}"
node_log_in d volume "${gateways[0]}"
exits "split arbiter: the fence fails" 1 agent c off d
exits "split arbiter: monitor fails" 1 agent c monitor
check "split arbiter: node c reports that the keys differ" reaches c split "$lun"
end_nodes c d
