#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# After a fence, the fenced node cannot write to any LUN that the other node uses, now or later. Node a fences
# node b. Where node b hangs, it cannot withdraw its own keys, so node a must remove them.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
needs_reboots

start_array two 1 2
start_array one 2 1
start_proxy "${portal_two##*:}" "${portal_two##*:}" || exit 1
arbiter=$(tgt_wwid 11)
start_node a 1
start_node b 2 '[map]' 'no-path = queue'
node_log_in a one
node_log_in a two "${proxy_ports[0]}"
node_log_in b one
node_log_in b two "${proxy_ports[1]}"
luns=(11 12 21)
join_luns a 12 21
for node in a b; do
	check "node $node joins" reaches $node joined "${luns[@]}" || exit
done
unfence_b() { # CASE
	check "$1: node b is unfenced" unfence_now b
	check "$1: node b is joined again" reaches b joined "${luns[@]}"
}

# ---- a LUN that node a does not use during the fence ----

data=$(map_of a 12)
check "detached: node a detaches the data LUN" on a ctl lun detach "$data"
kill -STOP "$pid_b"
check "detached: the fence succeeds" agent a off b
check "detached: node a attaches the data LUN" on a ctl lun attach iqn.2026-01.org.example:one 2 --wait 60s
check "detached: node a can write" writes a 12
equals "detached: node a has removed the key of node b" "$(nodes_on a 12)" 1
check "detached: an event reports the removal" on a has_event fenced-node-registered
kill -CONT "$pid_b"
cannot_write "detached: node b cannot write" b 12
unfence_b detached

check "left: node a leaves the data LUN" on a pr leave "$data"
kill -STOP "$pid_b"
check "left: the fence succeeds" agent a off b
check "left: node a still does not use the LUN" reaches a unregistered 12
equals "left: the key of node a keeps the LUN reserved" "$(nodes_on a 12)" 1
check "left: node a joins the data LUN again" on a pr join "$data"
check "left: node a can write" writes a 12
equals "left: only node a is registered" "$(nodes_on a 12)" 1
kill -CONT "$pid_b"
cannot_write "left: node b cannot write" b 12

# ---- a LUN that is created while node b is fenced ----

check "new LUN: node b has detected the fence" reaches b fenced "${luns[@]}"
truncate -s 1M "$work/one-3"
kill -STOP "$pid_a" "$pid_b" # the nodes must not see the LUN before its serial number is set
tgt_lun 1 3 "$work/one-3" 512 13
kill -CONT "$pid_a" "$pid_b"
luns+=(13)
join_luns a 13
check "new LUN: node a joins it" reaches a joined 13
check "new LUN: node b is fenced on it" reaches b fenced 13
cannot_write "new LUN: node b cannot write" b 13
equals "new LUN: node b has never registered" "$(reread_nodes_on a 13) $(lun_query a 13 .generation)" "1 1"
unfence_b "new LUN"
check "new LUN: node b can write after the unfence" writes b 13

# ---- writes that node b holds because it has no path ----

holds_io() { [ "$(on b map_field "$(map_of b 21)" stats.queued)" -gt 0 ]; }
fence_with_held_write() { # CASE
	check "$1: node b writes the previous data" writes b 21 34
	proxy p1 down >/dev/null
	wait_until 3 has_sessions b 1
	writes b 21 255 >"$work/held.log" 2>&1 &
	writer=$!
	check "$1: node b holds a write" wait_until 3 holds_io
	check "$1: the fence succeeds" agent a off b
}
held_write_fails() { # NAME
	local status
	wait "$writer"
	status=$?
	equals "$1" $status 1
	[ $status != 0 ] || fatal "a held write of the fenced node was acknowledged"
}
data_is_unchanged() { check "$1: the write has not reached the LUN" lun_io b 21 "read -P 34 0 4k"; } # CASE

fence_with_held_write "held write"
held_write_fails "held write: it fails while there is still no path"
proxy p1 pass >/dev/null
wait_until 3 has_sessions b 2
unfence_b "held write"
data_is_unchanged "held write"

fence_with_held_write "immediate unfence"
on b pr unfence "$(map_of b 11)" --without-reboot >"$work/unfence.log" 2>&1
equals "immediate unfence: node b is a member again" $? 0
proxy p1 pass >/dev/null
held_write_fails "immediate unfence: the held write fails"
check "immediate unfence: node b joins the LUN when its path recovers" reaches b joined "${luns[@]}"
data_is_unchanged "immediate unfence"

# ---- a LUN that node a has not found yet after a reboot ----

# A cluster manager fences as soon as it starts, and retries until that succeeds.
end_node a KILL
kill -STOP "$pid_b"
proxy p0 delay 150 >/dev/null
booted_us=${EPOCHREALTIME/[.,]/}
boot_node a
check "after a reboot: the fence succeeds" wait_until 6 agent a off b
equals "after a reboot: the key of node b is gone from the slow array" "$(nodes_on a 21)" 1
check_json "after a reboot: the fence itself has covered that LUN" 0 "any(.fences[]; .requested_us > $booted_us and
	(.wwid | endswith(\"21\")) and (.requested_by | startswith(\"fence_pathd\")))" on a pr fences
proxy p0 delay 0 >/dev/null
kill -CONT "$pid_b"
cannot_write "after a reboot: node b cannot write" b 21
check "after a reboot: node a can write" writes a 21
end_nodes a b
