#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests a fenced node in the kernel data plane: I/O fails immediately and never hangs, no path registers the
# key again, and a restart changes nothing.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

network 3
start_udev
lio_disk one 64
lio_target "$iqn" 3 one
start_a
attach --portal 10.0.1.2 --portal 10.0.2.2
check "a map with two paths is created" wait_map 2 60 || exit
ctl map set "$map" --no-path queue >&2
start_node b 2
on b attach --portal 10.0.3.2
join_disk one a b

check "a write succeeds before the fence" write
# The map queues indefinitely, so a write that is queued ends with status 124 instead of 1.
fails_immediately() { # NAME
	fatal_on_success refused "$1" "error|denied|not permitted|exchange" 1 write
}
# Each registration increments PRGENERATION. Subtract those of the other node.
changes() { echo $(($(generation) - $(registrations b))); }

# ---- fenced ----

exits "node b fences node a" 0 on b pr fence a
fails_immediately "a write fails"
check "node a reports that it is fenced" wait_until 30 is_state fenced
equals "no path is active" "$(wait_until 2 has_active "$map" 0; active_paths "$map")" 0
exits "a repeated fence succeeds" 0 on b pr fence a
before=$(changes)
fails_immediately "a second write also fails"
fault refuse on 1
fault refuse on 2
check "both sessions fail" wait_until 30 eval '[ "$(sessions_up)" = 0 ]'
fails_immediately "a write without a path fails instead of queueing"
fault refuse off 1
fault refuse off 2
attach --portal 10.0.3.2
check "three sessions log in" wait_until 60 eval '[ "$(sessions_up)" = 3 ]'
nap 2
equals "no path registers the key again" "$(registrations a) $(changes)" "0 $before"
kill_pathd
start_pathd
check "the node is still fenced after a daemon restart" wait_until 60 is_state fenced
fails_immediately "a write fails"
kill_pathd
change_boot_id
start_pathd
check "the node is unregistered after a reboot" wait_until 60 is_state unregistered
fails_immediately "a write fails after the reboot"
exits "a join does not end the fence" 4 pr join "$map"
equals "the restarts register no key" "$(registrations a) $(changes)" "0 $before"
exits "pr unfence succeeds" 0 pr unfence
check "a write succeeds after pr unfence" wait_until 30 write

# ---- fenced while idle ----

check "all three paths are registered" wait_until 60 has_registrations a 3
settle # udev reads the map after a write
exits "node b fences node a while it is idle" 0 on b pr fence a
check "node a detects the fence without I/O" wait_until 30 is_state fenced
exits "pr unfence succeeds" 0 pr unfence --without-reboot
check "a write succeeds after pr unfence" wait_until 30 write

# ---- fenced while pathd is not running ----

kill_pathd
exits "node b fences node a while its daemon is not running" 0 on b pr fence a
before=$(changes)
fails_immediately "a write fails without the daemon"
start_pathd
check "the restarted daemon detects the fence" wait_until 60 is_state fenced
check "the adopted map has no active path" wait_until 3 has_active "$map" 0
exits "pr unfence is refused before a reboot" 3 pr unfence
equals "the restarted daemon registers no key" "$(registrations a) $(changes)" "0 $before"
exits "pr unfence succeeds" 0 pr unfence --without-reboot
check "a write succeeds after pr unfence" wait_until 30 write
ctl logout "$iqn" --portal 10.0.3.2 >/dev/null
fault refuse on 1
fault refuse on 2
check "all paths fail" wait_until 60 has_active "$map" 0
write >"$work/queued.log" 2>&1 &
queued=$!
exits "node b fences node a while it has no path" 0 on b pr fence a
check "a write is queued" kill -0 $queued
fault refuse off 1
fault refuse off 2
check "the fence is detected when the paths recover" wait_until 60 is_state fenced
wait $queued
status=$?
equals "the queued write fails" $status 1
[ $status != 0 ] || fatal "a queued write of the fenced node was acknowledged"
equals "path recovery registers no key" "$(registrations a)" 0
end_node b
