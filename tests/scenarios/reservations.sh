#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests two cluster nodes on one tgt LUN: registration on every path, the reservation, fencing, being fenced
# and leaving. tgt drops a registration with its session and does not support PREEMPT AND ABORT.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/reservations.sh"
. "$(dirname "$0")/../lib/nodes.sh"
needs jq qemu-io

zero() { timeout 30 qemu-io -f raw -c "write -z 1M 4k" "$(uri "$map")"; }
write() { timeout 30 qemu-io -f raw -c "write -P ${1:-17} 1M 4k" "$(uri "$map")"; }

start_tgtd 2 || exit 1
truncate -s 64M "$work/disk"
tgt_target 1 "$iqn"
tgt_lun 1 1 "$work/disk"

# ---- joining ----

start_node a 1
check "1: attach" on a attach "${tgt_ports[@]}"
map=$(on a maps | head -1)
check "1: joined by itself" on a wait_until 10 is_state joined
check "1: on both paths" on a wait_until 10 has_registered 2
equals "1: the key is made of both ids" "$(on a keys)" aabbccccbbaa0001
equals "pr key" "$(on a pr key | head -1 | cut -d' ' -f1)" aabbccccbbaa0001
check "it writes" on a write
start_node b 2
check "the second node attaches" on b attach "${tgt_ports[@]}"
check "the second node joins" on b wait_until 10 is_state joined
check "both see both keys" on a wait_until 10 has_keys aabbccccbbaa0001 aabbccccbbaa0002
check "it writes, too" on b write 34

# ---- a path recovers ----

session=$(on a ctl session list --json | jq -r '.sessions[0].id')
check "7: a session is dropped" on a ctl session drop "$session"
check "7: it is registered again" on a wait_until 10 has_registered 2
check "7: and still joined" on a is_state joined

# ---- fencing ----

exits "45: nobody fences himself" 1 on b pr fence 2 --all
exits "36: b fences a" 0 on b pr fence 1 --all
check "36: a knows" on a wait_until 5 is_state fenced
fatal_on_success refused "36: its writes fail" "not permitted|ermission|failed" 1 on a write 51
fatal_on_success refused "49: nor does it write zeroes, which tgt lets in" "not permitted|ermission|failed" 1 on a zero
exits "fenced has its own exit status" 3 on a pr verify --all
exits "45: who is fenced fences nobody" 3 on a pr fence 2 --all
exits "47: fenced again" 0 on b pr fence 1 --all
check "b goes on" on b write 68
on a ctl session drop "$session" >/dev/null
sleep 2
check "42: a login does not let it in" on b has_keys aabbccccbbaa0002
end_node a KILL
start_node a 1
check "43: it logs in" on a ctl login "$iqn"
check "43: still fenced after a restart" on a wait_until 10 is_state fenced
check "43: no key of a" on b has_keys aabbccccbbaa0002
exits "join is not enough" 3 on a pr join --all
exits "unfence is" 0 on a pr unfence --all
check "it writes again" on a write 85

# ---- leaving, and ownership of the LUN ----

exits "16: a leaves" 0 on a pr leave --all
check "16: its key is gone" on b wait_until 10 has_keys aabbccccbbaa0002
fatal_on_success refused "16: the reservation keeps it out" "not permitted|ermission|failed" 1 on a write 51
exits "it joins again" 0 on a pr join --all
exits "26: a releases nothing of b's" 8 on a pr release "$map"
cluster=112233445566 start_node c 1
on c attach "${tgt_ports[@]}" >/dev/null
exits "51: the node of another cluster is refused" 6 on c pr status
check "51: and leaves no key" on b wait_until 5 has_keys aabbccccbbaa0001 aabbccccbbaa0002
start_node d 2
on d attach "${tgt_ports[@]}" >/dev/null
exits "53: a second node with the same id, too" 6 on d pr status

end_node c
end_node d

# ---- the LUN loses all registrations ----

end_spawned "$tgtd_pid" KILL
start_tgtd 2 RESTART || exit 1
# Deny logins until the LUN exists; otherwise pathd would treat it as unmapped.
tgt_closed 1 "$iqn"
tgt_lun 1 1 "$work/disk"
tgt_open 1
check "34: a knows that the keys are lost" on a wait_until 20 is_state lost
check "34: so does b" on b wait_until 20 is_state lost
exits "34: which is neither fenced nor fine" 4 on a pr verify --all
exits "34: joined by command" 0 on a pr join --all
check "34: it writes" on a write 102
exits "34: b, too" 0 on b pr join --all
check "34: both have their keys" on b wait_until 10 has_keys aabbccccbbaa0001 aabbccccbbaa0002

# ---- another key ----

sed -i 's/node-id = 1/node-id = 7/' "$work/a/pathd.conf"
kill -HUP "$pid_a"
check "28: the new id counts for the next key only" on a wait_until 5 eval \
	'pr status | grep -q "rekey" && has_keys aabbccccbbaa0001 aabbccccbbaa0002'
exits "28: rekeyed" 0 on a pr rekey --all
check "28: the old key is gone" on b wait_until 5 has_keys aabbccccbbaa0002 aabbccccbbaa0007
check "28: it writes" on a write 119
exits "clear asks for --force" 1 on b pr clear "$map"
exits "clear" 0 on b pr clear --force "$map"
check "nobody has a key" on a wait_until 5 has_keys
end_node a
end_node b
