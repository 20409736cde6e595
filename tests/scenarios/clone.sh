#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copies a node's state directory to another host, with its record of the registered keys. The copy runs
# alongside the original, with its own ID, and instead of the original.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/reservations.sh"
. "$(dirname "$0")/../lib/nodes.sh"
node_list=1=a,2=clone
needs tgtd tgtadm jq python3 qemu-io

writes() { timeout 60 qemu-io -f raw -c "write 0 4k" "$(uri "$map")"; }
copy_to() { # NODE: fails if this host has no machine ID, because a copy cannot be detected then
	mkdir "$work/$1" && cp -a "$work/image" "$work/$1/state"
	python3 - "$work/$1/state/pathd.db" <<-'PYTHON'
	import sqlite3, sys
	with sqlite3.connect(sys.argv[1]) as database:
	    known = database.execute("UPDATE node SET machine = 'another', host = '' WHERE machine != ''").rowcount
	database.close()
	sys.exit(0 if known else 1)
	PYTHON
}

start_copy() { # NODE ID
	start_node "$@"
	on "$1" log_in_to disks
	on "$1" wait_until 2 is_state unregistered
}

start_array disks 1 1
start_node a 1
check "the original node logs in" on a log_in_to disks
map=$(on a maps)
check "the original node joins" on a pr join "$map"
end_node a
cp -a "$work/a/state" "$work/image"
if ! copy_to clone || ! copy_to heir; then
	echo "skip clone: /etc/machine-id"
	exit 77
fi
start_node a 1
on a log_in_to disks
check "the original node rejoins after a restart" on a wait_until 20 is_state joined

start_copy clone 1
refused "a clone with the same node ID cannot join" "another host has registered" 6 on clone pr join --all
refused "it cannot be unfenced either" "another host has registered" 6 on clone pr unfence
equals "the clone registers no path" "$(on clone registered)" 0
fatal_on_success exits "the clone cannot write" 1 on clone writes
check "the original node can write while the clone runs" on a wait_until 20 writes
end_node clone
start_copy clone 2
check "the clone joins with a different node ID" on clone pr join --all
check "the original node can write after the clone has joined" on a wait_until 20 writes

end_node a KILL
start_copy heir 1
refused "a clone that replaces the crashed original cannot join" "another host has registered" 6 on heir pr join --all
check "another node fences the ID" on clone pr fence 1
check "the replacement is unfenced" on heir pr unfence
check "the replacement can write" on heir wait_until 20 writes
end_node heir
end_node clone
