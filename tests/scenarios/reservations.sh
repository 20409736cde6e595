#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Two cluster nodes have two paths each to one tgt LUN: reconnects, restarts, fences and a leave. On tgt, a registration
# stays in the list but does not apply to the next login, and PREEMPT AND ABORT is not supported.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
needs fio
needs_reboots

registrations() { on "$1" persist -i -k "$map" | grep -c "0xaabbccccbbaa000$2"; } # NODE ID
has_both_paths() { on "$1" has_registered 2 && on "$1" has_usable "$map" 2; }      # NODE
reconnect_a() {
	proxy all down >/dev/null && wait_until 3 has_sessions a 0 && proxy all pass >/dev/null && wait_until 3 has_both_paths a
}

start_tgtd 2 || exit 1
truncate -s 128M "$work/disk"
tgt_target 1 iqn.2026-01.org.example:one
tgt_lun 1 1 "$work/disk" 512 11
start_proxy "${tgt_ports[@]}" || exit 1
start_node b 2
start_node a 1
for i in 0 1; do
	node_log_in a one "${proxy_ports[i]}"
	node_log_in b one "${tgt_ports[i]}"
done
join_luns b 11
join_luns a 11
map=$(map_of a 11)
equals "the key consists of the cluster ID and the node ID" "$(on a keys)" "aabbccccbbaa0002 aabbccccbbaa0001"
equals "node show prints the key" "$(on a ctl node show | grep -oP 'reservation key \K\w+')" aabbccccbbaa0001
for node in a b; do
	check "node $node is registered on both paths" wait_until 3 has_both_paths $node
	check "node $node can write" writes $node 11
done

# ---- node a holds the reservation, and needs no command to keep its access during this boot ----

equals "node a holds the reservation" "$(on a pr_field holder)" aabbccccbbaa0001
on a start_traffic 600
for round in 1 2; do
	check "reconnect $round: both paths are registered again" reconnect_a
	check "reconnect $round: I/O continues" on a eval 'mark_traffic && wait_until 3 traffic_runs'
done
on a stop_traffic "the reconnects cause no I/O error"
end_node a KILL
start_node a 1
check "restart: both paths are registered again" wait_until 3 has_both_paths a
check "restart: node a can write" writes a 11
reboot_node a
check "reboot: node a does not take the listed key for its own" reaches a unregistered 11
check "reboot: it is unfenced" agent a on a
check "reboot: both paths are registered again" wait_until 3 has_both_paths a
check "reboot: node a can write" writes a 11

# ---- the holder is fenced ----

exits "a node cannot fence itself" 1 on b pr fence b
check "node b fences node a" on b pr fence a
cannot_write "writes fail on the fenced node" a 11
fatal_on_success refused "write zeroes fails too, although tgt would allow it" "not permitted|ermission|failed" 1 \
	lun_io a 11 "write -z 1M 4k"
check "node a detects the fence" reaches a fenced 11
check "it reports no path as registered" on a has_registered 0
equals "the LUN stays reserved for node b" "$(reread_nodes_on b 11)" 2
for command in verify "fence b" "join --all" unfence "leave --all --force" "clear --all --force"; do
	exits "pr $command exits with status 3 on the fenced node" 3 on a pr $command
done
check "a repeated fence succeeds" on b pr fence a
check "node b can write" writes b 11
proxy all reset >/dev/null
wait_until 3 eval 'on a ctl session list --json | jq -e "all(.sessions[]; .drops > 0 and .state == \"up\")"'
cannot_write "a reconnect does not readmit node a" a 11
reboot_node a
check "a reboot does not readmit it" reaches a unregistered 11
cannot_write "it cannot write after the reboot" a 11
exits "pr verify then exits with status 4" 4 on a pr verify
exits "pr join does not end the fence" 4 on a pr join --all
equals "node a has registered no key" "$(keys_on b 11)" 2
check "pr unfence ends the fence" on a pr unfence
check "node a can write again" writes a 11

# ---- a leave removes the registrations of old logins, and of a path that is down ----

check "leave: node a reconnects" reconnect_a
at_least "leave: tgt lists the registrations of the old logins" "$(registrations b 1)" 4
proxy p1 down >/dev/null
wait_until 3 has_sessions a 1
check "leave: node a leaves with one path" on a pr leave --all
equals "leave: none of its keys remains" "$(keys_on b 11)" 2
proxy p1 pass >/dev/null
wait_until 3 has_sessions a 2
cannot_write "leave: node a cannot write" a 11
exits "leave: the watchdog spares it" 0 watchdog a
check "leave: node a joins again" on a pr join "$map"
check "leave: both paths are registered" wait_until 3 has_both_paths a
check "leave: node a can write again" writes a 11

# ---- the paths of the fencing node reconnect ----

proxy all down >/dev/null
wait_until 3 has_sessions a 0
agent a off b >"$work/fence.log" 2>&1 &
fence=$!
sleep 3
proxy all pass >/dev/null
wait $fence
equals "a fence waits for a reconnect of all paths" $? 0
cannot_write "node b cannot write after that fence" b 11
return_node b

# ---- the victim has more registrations than READ KEYS returns ----

end_node b KILL
check "many keys: node b registers through 1,030 logins" python3 - "$targets_source/scripted" "${tgt_ports[0]}" <<-'PYTHON'
import socket, struct, sys
sys.dont_write_bytecode = True
sys.path.insert(0, sys.argv[1])
import wire

def exchange(stream, header, data):
    stream.write(header[:5] + len(data).to_bytes(3, "big") + header[8:].ljust(40, b"\0") + data + bytes(-len(data) % 4))
    stream.flush()
    response = stream.read(48)
    stream.read((int.from_bytes(response[5:8], "big") + 3) & ~3)
    return response

keys = wire.text_of([("InitiatorName", "iqn.2026-01.org.example:b"), ("TargetName", "iqn.2026-01.org.example:one")])
register = struct.pack(">BB5xH", 0x5F, 6, 24)  # REGISTER AND IGNORE EXISTING KEY
for isid in range(1030):
    with socket.create_connection(("127.0.0.1", int(sys.argv[2]))) as client, client.makefile("rwb") as stream:
        assert exchange(stream, struct.pack(">BB6xHI", 0x43, 0x87, 0x8000, isid), keys)[36] == 0
        # The first command gets a unit attention.
        assert any(exchange(stream, struct.pack(">BB6xH6xIII4x", 1, 0xA1, 1, number, 24, number) + register,
                            struct.pack(">8xQ8x", 0xAABBCCCCBBAA0002))[3] == 0 for number in range(3))
PYTHON
at_least "many keys: the list is full" "$(registrations a 2)" 1000
check "many keys: node a keeps its access when it reconnects" eval 'reconnect_a && writes a 11'
check "many keys: the fence succeeds" agent a off b
equals "many keys: only node a is registered" "$(keys_on a 11)" 1
end_nodes a
