#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The state database of node a hangs, is full, and is read-only. The node must recover its paths, fence, and stay fenced.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
needs strace
needs_reboots
state=$work/a/state

# On tgt, each login needs a new registration, which the daemon stores first.
recovers_and_fences() { # CASE
	proxy p0 down >/dev/null
	wait_until 3 has_sessions a 0
	proxy p0 pass >/dev/null
	check "$1: node a registers again and writes" writes a 11
	check "$1: node a fences node b" agent a off b
	cannot_write "$1: node b cannot write" b 12
	check "$1: node b is unfenced" unfence_now b
}

mkdir -p "$state"
mount -t tmpfs -o size=4M,mode=700 none "$state" || exit 1
start_array one 2 1
start_proxy "${portal_one##*:}" || exit 1
start_node a 1
start_node b 2
node_log_in a one "${proxy_ports[0]}"
node_log_in b one
for node in a b; do join_luns $node 11 12; done

spawn strace.log strace -f -p "$pid_a" -P "$state/pathd.db-wal" -e trace=pwrite64 -e inject=pwrite64:delay_enter=600s
tracer=$spawned
wait_until 3 grep -q attached "$work/strace.log"
recovers_and_fences hanging
check "hanging: a write to the database was blocked" grep -q pwrite64 "$work/strace.log"
end_spawned "$tracer" KILL

end_node a # removes the write-ahead log, which has unused space
start_node a 1
check "node a is a member after a restart" reaches a joined 11 12
dd if=/dev/zero of="$state/fill" bs=4k 2>/dev/null
recovers_and_fences full
check "full: the status reports the database" on a wait_until 3 has_problem state-not-stored

end_node a KILL
mount -o remount,ro "$state"
start_node a 1
check "read-only: the restarted daemon is a member" reaches a joined 11 12
recovers_and_fences read-only
check "read-only: node b fences node a" agent b off a
check "read-only: node a detects the fence" reaches a fenced 11 12
end_node a
start_node a 1
check "read-only: the restarted daemon is still fenced" reaches a fenced 11 12
reboot_node a
check "reboot: node a stays out" reaches a unregistered 11 12
cannot_write "reboot: node a cannot write" a 11
equals "reboot: node a has registered no key" "$(keys_on b 11)" 2
end_node a KILL
umount "$state"
end_nodes b
