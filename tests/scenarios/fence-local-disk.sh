#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The state directory of node a is full, and later read-only. The node must recover its paths, fence, and stay fenced.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
needs_reboots
reservation=yes state=$work/a/state

roster_state() { # ID: according to node a
	python3 -c 'import socket, sys
client = socket.socket(socket.AF_UNIX)
client.connect(sys.argv[1])
client.send(b"{\"method\":\"org.pathd.ListMembers\"}\0")
print(client.recv(65536).decode()[:-1])' "$work/a/run/pathd.sock" | jq -r ".parameters.nodes[] | select(.node == $1) | .state"
}

mkdir -p "$state"
mount -t tmpfs -o size=4M,mode=700 none "$state" || exit 1
start_array one 1 1
start_array two 1 2
arbiter=$(tgt_wwid 11)
start_node a 1
start_node b 2
for node in a b; do
	node_log_in $node one
	node_log_in $node two
	check "node $node joins" reaches $node joined 11 21 || exit
done

end_node a # removes the write-ahead log, which has unused space
start_node a 1
check "node a joins again" reaches a joined 11 21
dd if=/dev/zero of="$state/fill" bs=4k 2>/dev/null
restart_array two 1 2
check "full: the status reports the database" on a wait_until 3 has_problem state-not-stored
check "full: node a registers again and writes" writes a 21
end_node b KILL
check "full: node a fences node b" agent a off b
boot_node b
check "full: node b is unfenced" agent b on b

# Only the run state will have this LUN and this node.
start_node c 3
node_log_in c one
check "full: node a sees node c" wait_until 3 has_nodes a 11 "1 2 3"
truncate -s 1M "$work/two-2"
tgt_lun 1 2 "$work/two-2" 512 22
on a ctl rescan --all >/dev/null
check "full: node a joins a new LUN" reaches a joined 22
check "full: node a leaves that LUN" on a pr leave "$(map_of a 22)"
end_node c KILL
end_node a KILL
check "node b fences node c" agent b off c

mount -o remount,ro "$state"
start_node a 1
check "read-only: the restarted daemon joins" reaches a joined 11 21
check "read-only: it stays off the LUN that it has left" reaches a unregistered 22
equals "read-only: it knows that node c was a member" "$(roster_state 3)" removed
check "read-only: node a writes" writes a 21
check "read-only: node a can fence" agent a off c
check "read-only: node b fences node a" agent b off a
check "read-only: node a detects the fence" reaches a fenced 11 21
end_node a
restart_array one 1 1 # without its record of the fence, node a would now be "lost"
start_node a 1
check "read-only: the restarted daemon is still fenced" reaches a fenced 11 21

end_node a KILL
boot_node a
check "reboot: node a stays out" wait_until 3 eval 'has_state a lost 11 || has_state a unregistered 11'
refused "reboot: an unfence needs the database" "state database" 1 agent a on a
end_node a KILL
umount "$state"
end_nodes b
