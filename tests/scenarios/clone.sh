#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copies a node's state directory to another host, with a target that does not report the owner of a key. The
# copy runs alongside the original, with its own ID, and instead of the original.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/reservations.sh"
. "$(dirname "$0")/../lib/nodes.sh"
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
check "a node logs in" on a log_in_to disks
map=$(on a maps)
check "and joins" on a wait_until 20 is_state joined
end_node a
cp -a "$work/a/state" "$work/image"
if ! copy_to clone || ! copy_to heir; then
	echo "skip clone: /etc/machine-id"
	exit 77
fi
start_node a 1
on a log_in_to disks
check "the original runs on" on a wait_until 20 is_state joined

start_node clone 1
on clone log_in_to disks
check "its clone stays out" on clone wait_until 20 is_state twin
equals "with no path" "$(on clone registered)" 0
check "the original writes" on a wait_until 20 writes
end_node clone
start_node clone 2
on clone log_in_to disks
check "with an id of its own the clone joins" on clone wait_until 20 is_state joined
check "and the original stays" on a wait_until 20 writes

end_node a KILL
start_node heir 1
on heir log_in_to disks
check "a machine in its place stays out, too" on heir wait_until 20 is_state twin
on heir pr join --all >/dev/null 2>&1
check "a join without force changes nothing" on heir is_state twin
check "until it is told" on heir pr join --all --force
check "then it writes" on heir wait_until 20 writes
end_node heir
end_node clone
