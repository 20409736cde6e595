#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A node that cannot finish a fence removes no key, and monitor names the cause. LUNs that are no concern of the cluster
# do not fail a fence. LUNs 11 and 12 are cluster disks.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"

fence_fails() { # CASE PATTERN
	refused "$1: the fence fails" "$2" 1 agent a off b
	refused "$1: monitor fails" "$2" 1 agent a monitor
	equals "$1: the fence has removed no key" "$(keys_on a 11)" "1 2"
}
fence_succeeds() { # CASE LUN
	check "$1: monitor succeeds" agent a monitor
	check "$1: the fence succeeds" agent a off b
	cannot_write "$1: node b cannot write" b "$2"
	exits "$1: the status of node b is OFF" 2 agent a status b
	check "$1: node b is unfenced" unfence_now b || exit
}
lacks_map() { ! has_map "$@"; } # NODE LUN

start_array private 9 2
start_array one 5 1
start_node a 1 '[session]' 'nop-timeout = 60s' # the session of a hanging array stays up
start_node b 2
for node in a b; do
	node_log_in $node one
	join_luns $node 11 12
done

# ---- only node b has joined a LUN ----

join_luns b 13
fence_fails "not joined" "node 2 has a key.*pr join $(map_of a 13)"
refused "not joined: pr verify fails on node b too" "node 1 has no key.*pr join" 5 on b pr verify
join_luns a 13
fence_succeeds joined 13

# ---- both nodes have used a LUN with the keys of another fence agent, and only node a replaces its key ----

check "foreign key: node a registers its old key" on a persist -o -G -S 14080000 "$(map_of a 14)"
check "foreign key: node a reserves the LUN" on a persist -o -R -T 5 -K 14080000 "$(map_of a 14)"
check "foreign key: node b registers its old key" on b persist -o -G -S 14080001 "$(map_of b 14)"
refused "foreign key: a join does not replace such a key" 1408000 6 on a pr join "$(map_of a 14)"
check "foreign key: node a joins by force" on a pr join "$(map_of a 14)" --force
fence_fails "foreign key" "$(map_of a 14).*14080001"
refused "foreign key: the status of a node without keys is not OFF" 14080001 1 \
	eval 'printf "1 a\n2 b\n3 c\n" >"$work/nodes"; agent a status c'
rm "$work/nodes"
check "foreign key: node a removes it" on a pr preempt 14080001 "$(map_of a 14)" --force
cannot_write "foreign key: node b cannot write with it" b 14
for node in a b; do join_luns $node 14; done
fence_succeeds "no foreign key" 14

# ---- a cluster disk is missing ----

data=$(map_of a 14)
check "detached: node a detaches a cluster disk" on a ctl lun detach "$data"
power_timeout=1 fence_fails detached "$(tgt_wwid 14) is missing"
check "detached: node a attaches it" on a ctl lun attach iqn.2026-01.org.example:one 4 --wait 60s
fence_succeeds attached 14

tgt_delete_lun 1 4
on a ctl rescan --all >/dev/null
check "deleted: node a removes the map" wait_until 10 lacks_map a 14
share 11 12 13
power_timeout=1 fence_fails deleted "pr leave $data --force"
refused "deleted: pr status fails and names the LUN" "cluster disk $data" 1 on a pr status
check_json "deleted: status names the remedy" 0 "any(.problems[]; .hint | contains(\"pr leave $data --force\"))" on a ctl status
for node in a b; do
	check "deleted: node $node leaves the LUN" on $node ctl --timeout 2s pr leave "$(tgt_wwid 14)" --force
done
check "deleted: pr status then succeeds" on a pr status
fence_succeeds left 12

# ---- the array of the cluster disks hangs ----

kill -STOP "$pid_one"
refused "hanging array: the fence names its time limit" "RESERVE IN .* time limit of 1 s" 5 on a ctl --timeout 1s pr fence 2
kill -CONT "$pid_one"
check "hanging array: node b can still write" writes b 12

# ---- another cluster's LUN, a deleted snapshot, and a private array that hangs ----

cluster=112233445566 node_list=2=c start_node c 2
node_log_in c one
join_luns c 15
node_log_in a private
check "node a has the LUNs of a private array" reaches a off 2{1..9}
tgt_control=$control_private tgt_delete_lun 1 1
fence_succeeds "deleted snapshot" 12
check "the node of the other cluster keeps its access" writes c 15
kill -STOP "$pid_private"
# Without the limit of 5 s, each of the eight LUNs would take 2 s. The other 3 s are for the fence itself.
start_ms=$(epoch_ms)
check "the fence succeeds while a private array hangs" agent a off b
at_most "that array delays the fence by at most 5 s" $(($(epoch_ms) - start_ms)) 8000
kill -CONT "$pid_private"
cannot_write "node b cannot write after that fence" b 12
check "node b is unfenced" unfence_now b
check "it does not join the other cluster's LUN" has_state b off 15

# ---- two gateways export one WWID, with separate keys and without distinct target port groups ----

gateways=()
for _ in 1 2; do
	start_null --name iqn.2026-01.org.example:volume --serial same --memory --size 1M || exit 1
	gateways+=("${null_ports[0]}")
done
node_log_in a volume "${gateways[0]}"
node_log_in b volume "${gateways[1]}"
wwid=$(on a ctl map list --json | jq -r '.maps[] | select(.serial == "same-0000") | .wwid')
lun=${wwid: -2} shared+=$wwid
for node in a b; do join_luns $node "$lun"; done
exits "gateways: monitor fails" 1 agent a monitor
node_log_in a volume "${gateways[1]}"
node_log_in b volume "${gateways[0]}"
map=$wwid
for node in a b; do
	check "gateways: node $node registers on both" on $node wait_until 3 has_registered 2
done
kill -STOP "$pid_b"
refused "gateways: the fence fails" "gateways may keep separate keys" 1 agent a off b
kill -CONT "$pid_b"
check "gateways: node b withdraws, because it has lost other keys" reaches b fenced 11
cannot_write "gateways: node b cannot write" b "$lun"
end_nodes a b c
