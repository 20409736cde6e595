#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copies a node's state directory to another host, with a target that does not report the owner of a key. The
# copy runs alongside the original, with its own ID, and instead of the original.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/reservations.sh"
. "$(dirname "$0")/../lib/nodes.sh"
reservation=yes # each node tries to join at its login
needs tgtd tgtadm jq python3 qemu-io

writes() { timeout 60 qemu-io -f raw -c "write 0 4k" "$(uri "$map")"; }
copy_to() { # NODE: fails if this host has no machine ID, because a copy cannot be detected then
	mkdir "$work/$1" && cp -a "$work/image" "$work/$1/state"
	python3 - "$work/$1/state/pathd.db" <<-'PYTHON'
	import sqlite3, sys
	with sqlite3.connect(sys.argv[1]) as database:
	    database.execute("UPDATE reservations SET boot = 'another'")
	    known = database.execute("UPDATE node SET machine = 'another', host = '' WHERE machine != ''").rowcount
	database.close()
	sys.exit(0 if known else 1)
	PYTHON
}

start_array disks 1 1
start_node a 1
check "the original node logs in" on a log_in_to disks
map=$(on a maps)
check "the original node joins" on a wait_until 20 is_state joined
end_node a
cp -a "$work/a/state" "$work/image"
if ! copy_to clone || ! copy_to heir; then
	echo "skip clone: /etc/machine-id"
	exit 77
fi
start_node a 1
on a log_in_to disks
check "the original node rejoins after a restart" on a wait_until 20 is_state joined

start_node clone 1
on clone log_in_to disks
check "a clone with the same node ID does not join" on clone wait_until 20 is_state duplicate-id
equals "the clone registers no path" "$(on clone registered)" 0
check "the original node can write while the clone runs" on a wait_until 20 writes
end_node clone
start_node clone 2
on clone log_in_to disks
check "the clone joins with a different node ID" on clone wait_until 20 is_state joined
check "the original node can write after the clone has joined" on a wait_until 20 writes

end_node a KILL
start_node heir 1
on heir log_in_to disks
check "a clone that replaces the crashed original does not join" on heir wait_until 20 is_state duplicate-id
on heir pr join --all >/dev/null 2>&1
check "pr join without --force does not join the replacement" on heir is_state duplicate-id
check "pr join --force joins the replacement" on heir pr join --all --force
check "the replacement can write after joining" on heir wait_until 20 writes
end_node heir
end_node clone
