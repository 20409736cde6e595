#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests two cluster nodes on one tgt LUN, which is also the arbiter: registration on every path, the
# reservation, fencing, being fenced and leaving. tgt drops a registration with its session and does not
# support PREEMPT AND ABORT.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/reservations.sh"
. "$(dirname "$0")/../lib/nodes.sh"
needs jq qemu-io

zero() { timeout 30 qemu-io -f raw -c "write -z 1M 4k" "$(uri "$map")"; }
write() { timeout 30 qemu-io -f raw -c "write -P ${1:-17} 1M 4k" "$(uri "$map")"; }

start_tgtd 2 || exit 1
truncate -s 64M "$work/disk"
tgt_target 1 "$iqn"
tgt_lun 1 1 "$work/disk" 512 11

arbiter=$(tgt_wwid 11)

# ---- joining ----

start_node a 1
check "node a logs in" on a attach "${tgt_ports[@]}"
map=$(on a maps | head -1)
check "node a joins automatically" on a wait_until 10 is_state joined
check "node a is registered on both paths" on a wait_until 10 has_registered 2
equals "the key consists of the cluster ID and the node ID" "$(on a keys)" aabbccccbbaa0001
equals "node show prints the key" "$(on a ctl node show | grep -oP 'reservation key \K\w+')" aabbccccbbaa0001
check "node a can write" on a write
start_node b 2
check "node b logs in" on b attach "${tgt_ports[@]}"
check "node b joins" on b wait_until 10 is_state joined
check "node a sees both keys" on a wait_until 10 has_keys aabbccccbbaa0001 aabbccccbbaa0002
check "node b can write" on b write 34

# ---- a path recovers ----

session=$(on a ctl session list --json | jq -r '.sessions[0].id')
check "reconnect: a session is dropped" on a ctl session drop "$session"
check "reconnect: the path is registered again" on a wait_until 10 has_registered 2
check "reconnect: node a is still joined" on a is_state joined

# ---- fencing ----

exits "a node cannot fence itself" 1 on b pr fence 2 --all
exits "node b fences node a" 0 on b pr fence 1 --all
check "node a detects that it is fenced" on a wait_until 5 is_state fenced
check "the fenced node reports no path as registered" on a has_registered 0
fatal_on_success refused "writes fail on the fenced node" "not permitted|ermission|failed" 1 on a write 51
fatal_on_success refused "write zeroes fails on the fenced node, although tgt would allow it" "not permitted|ermission|failed" 1 on a zero
exits "pr verify exits with status 3 on the fenced node" 3 on a pr verify --all
exits "a fenced node cannot fence another node" 3 on a pr fence 2 --all
exits "fencing an already fenced node succeeds" 0 on b pr fence 1 --all
check "node b can write after the fence" on b write 68
on a ctl session drop "$session" >/dev/null
sleep 2
check "a reconnect does not register the fenced node" on b has_keys aabbccccbbaa0002
end_node a KILL
start_node a 1
check "the fenced node logs in after a crash" on a ctl login "$iqn"
check "node a is still fenced after a crash" on a wait_until 10 is_state fenced
check "node a registers no key after a crash" on b has_keys aabbccccbbaa0002
exits "pr join fails on the fenced node" 3 on a pr join --all
exits "pr unfence succeeds on the fenced node" 0 on a pr unfence --all --without-reboot
check "node a can write after pr unfence" on a write 85

# ---- leaving, and ownership of the LUN ----

exits "pr leave succeeds" 0 on a pr leave --all
check "pr leave removes the key" on b wait_until 10 has_keys aabbccccbbaa0002
fatal_on_success refused "writes fail after pr leave" "not permitted|ermission|failed" 1 on a write 51
exits "pr join succeeds after pr leave" 0 on a pr join --all
exits "node a cannot release the reservation of node b" 8 on a pr release "$map"
cluster=112233445566 start_node c 1
on c attach "${tgt_ports[@]}" >/dev/null
exits "a node of another cluster does not join" 6 on c pr status
check "a node of another cluster leaves no key" on b wait_until 5 has_keys aabbccccbbaa0001 aabbccccbbaa0002
start_node d 2
on d attach "${tgt_ports[@]}" >/dev/null
exits "a node with a duplicate ID does not join" 6 on d pr status

end_node c
end_node d

# ---- the LUN loses all registrations ----

end_spawned "$tgtd_pid" KILL
start_tgtd 2 RESTART || exit 1
# Deny logins until the LUN exists; otherwise pathd would treat it as unmapped.
tgt_closed 1 "$iqn"
tgt_lun 1 1 "$work/disk" 512 11
tgt_open 1
check "target restart: node a detects the lost registrations" on a wait_until 20 is_state lost
check "target restart: node b detects the lost registrations" on b wait_until 20 is_state lost
exits "target restart: pr verify exits with status 4" 4 on a pr verify --all
exits "target restart: pr join fails" 4 on a pr join --all
exits "target restart: pr unfence succeeds on node a" 0 on a pr unfence --all --without-reboot
check "target restart: node a can write" on a write 102
exits "target restart: pr unfence succeeds on node b" 0 on b pr unfence --all --without-reboot
check "target restart: both keys are registered" on b wait_until 10 has_keys aabbccccbbaa0001 aabbccccbbaa0002

# ---- another key ----

sed -i 's/node-id = 1/node-id = 7/' "$work/a/pathd.conf"
kill -HUP "$pid_a"
check "a new node-id does not change the key before pr rekey" on a wait_until 5 eval \
	'pr status | grep -q "rekey" && has_keys aabbccccbbaa0001 aabbccccbbaa0002'
exits "pr rekey succeeds" 0 on a pr rekey --all
check "pr rekey replaces the old key" on b wait_until 5 has_keys aabbccccbbaa0002 aabbccccbbaa0007
check "node a can write after pr rekey" on a write 119
exits "pr clear requires --force" 1 on b pr clear "$map"
exits "pr clear --force succeeds" 0 on b pr clear --force "$map"
check "pr clear removes all keys" on a wait_until 5 has_keys
end_node a
end_node b
