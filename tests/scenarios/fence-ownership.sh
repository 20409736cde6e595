#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A key may not belong to the host that it seems to: a node may use another program's key, and a
# spare host may have taken over a node ID. The target is tgt, which has no READ FULL STATUS.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
reservation=yes # the nodes also try to join another cluster's LUN
needs_reboots

# ---- a node that has another cluster's key ----

start_array one 2 1
arbiter=$(tgt_wwid 11)
joins() { start_node "$1" "$2" && node_log_in "$1" one && reaches "$1" joined 11 12; } # NAME ID
check "node a joins" joins a 1 || exit
check "node b joins" joins b 2 || exit
check "without foreign keys, a node that was never seen can be fenced" agent a off c
start_array two 1 2
arbiter='' cluster=112233445566 start_node c 7
node_log_in c two
check "node c registers a foreign key on another array" reaches c joined 21
node_log_in a two
check "node a finds that key" reaches a foreign 21
refused "the fence fails for a foreign key on a LUN that node a does not use" "never seen on this LUN.*1122334455660007" 1 agent a off c
check "node a joins that LUN by force" on a pr join "$(map_of a 21)" --force
refused "the fence fails for a foreign key on a LUN that node a uses" "never seen on this LUN.*1122334455660007" 1 agent a off c
refused "the status of node c is not OFF" "never seen on this LUN.*1122334455660007" 1 agent a status c
refused "the monitor reports that the fence would fail" "never seen on this LUN.*1122334455660007" 1 agent a monitor
refused "the fence of a member fails too, because that LUN never showed its key" "node 2 was never seen" 1 agent a off b
cannot_write "the failed fence has covered the other LUNs" b 12
check "node a removes the foreign key" on a pr preempt 1122334455660007 "$(map_of a 21)" --force
check "the member can then be fenced" agent a off b
check "that fence can be repeated" agent a off b
check "node b is unfenced" unfence_now b
end_nodes c

# ---- reboots ----

check "node a reads the keys" on a pr verify --all
end_node a KILL
boot_node a
check "if no key was removed meanwhile, a rebooted node joins" reaches a joined 11 12
end_node a KILL
check "node a is fenced" agent b off a
check "a spare host takes over its ID" joins spare 1
boot_node a
check "the replaced host waits for an unfence" reaches a unregistered 11 12
cannot_write "the replaced host cannot write" a 12
check "the spare host can write" writes spare 12
end_nodes a b spare
