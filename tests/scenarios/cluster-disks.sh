#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Only an explicit act makes a LUN a cluster disk, and its first reservation locks out no listed node.
# LUN 11 is the arbiter, 12 holds data, 13 is an sbd disk, and 21 and 22 are presented only to node a.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
needs_reboots

is_reserved() { lun_query "$1" "$2" .type | grep -q exclusive; } # NODE LUN
uncovered() { on "$1" pr status --json | jq -r '[.reservations[] | select(.covered | not) | .wwid[-2:]] | sort | join(" ")'; }
lacks_map() { [ -z "$(map_of "$1" "$2")" ]; } # NODE LUN

start_array two 3 2
start_array one 3 1
for node in a b; do
	mkdir "$work/$node"
	printf '1 a\n2 b\n' >"$work/$node/nodes"
done

# ---- reservations are enabled on one node at a time ----

on b start_pathd - <<<$'[initiator]\nname = iqn.2026-01.org.example:b'
pid_b=$pathd_pid
node_log_in b one
start_node a 1
node_log_in a one
echo '3 c' >>"$work/a/nodes"
equals "a reload reports a change of the node list" "$(on a ctl reload)" "nodes: changed"
sed -i '$d' "$work/a/nodes"
on a ctl reload >/dev/null
check "a login makes no cluster disk" reaches a off 11 12 13
check "node b still writes" writes b 11
arbiter=$(tgt_wwid 11)
set_arbiter a "$arbiter"
check "naming the arbiter makes it a cluster disk" reaches a joined 11
exits "pr join makes a LUN a cluster disk" 0 on a pr join "$(map_of a 12)"
. "$(dirname "$0")/../lib/terminal.sh"
terminal_start 80 40 "$scenario_build/tools/pathctl" --socket "$work/a/run/pathd.sock" top "$(map_of a 12)"
check "top shows its reservation state" shows ', cluster disk: joined$'
terminal_stop
check "the agent unfences node a" agent a on a
check "status names the awaited node" on a has_problem reservation-pending "node 2"
refused "pr join warns about it" "warning: .*node 2" 0 on a pr join "$(map_of a 12)"
exits "pr reserve waits for node b" 1 on a pr reserve "$(map_of a 12)"
for lun in 11 12; do
	check "node a writes to LUN $lun" writes a $lun
	check "node b, which has no key, still writes to LUN $lun" writes b $lun
done
end_nodes b
start_node b 2
check "node b joins the LUNs that have this cluster's keys" reaches b joined 11 12
for lun in 11 12; do
	check "LUN $lun is reserved once both nodes have a key" wait_until 3 has_nodes a $lun "1 2"
done
check "the sbd disk is left alone" has_state b off 13
equals "pr status reports that a fence would not cover it" "$(uncovered b)" 13
check "pr status lists it" eval "on b pr status | grep -x 'fencing a node would not stop its writes to these maps: $(map_of b 13)'"
doctor_finds() { on a ctl doctor --json | grep -q "$1"; }
check "doctor lists it" doctor_finds "its writes to these maps: $(map_of a 13)"
check "doctor warns that the arbiter lacks APTPL" doctor_finds APTPL

# ---- LUNs that disappear ----

node_log_in a two
check "node a sees the snapshots" reaches a off 21 22 23
persist() { PATHD_SOCKET=$work/a/run/pathd.sock "$scenario_build/tools/pathd-mpathpersist" "$@" "$(map_of a 21)"; }
check "a program registers its own key on one of them" persist -o -G -S 77
refused "pr join does not replace that key" "registered the key 0x77" 1 on a pr join "$(map_of a 21)"
exits "node a makes a second one a cluster disk" 0 on a pr join "$(map_of a 22)"
exits "a forced reservation does not wait for node b" 0 on a pr reserve "$(map_of a 22)" --force
check "that LUN is reserved" is_reserved a 22
tgt_control=$control_two
for lun in 1 2; do
	tgt --op delete --mode logicalunit --tid 1 --lun $lun
done
tgt_control=$control_one
on a ctl rescan --all >/dev/null
check "node a removes their maps" wait_until 10 eval 'lacks_map a 21 && lacks_map a 22'
check "monitor succeeds" agent a monitor
exits "node a makes another LUN a cluster disk" 0 on a pr join "$(map_of a 23)"
end_node b KILL
check "deleted LUNs that node b never used do not fail its fence" agent a off b
check "the fence creates the missing reservation" is_reserved a 23

# ---- the fenced node reboots ----

boot_node b
check "the fenced node stays unregistered" reaches b unregistered 11 12
cannot_write "it cannot write to the data LUN" b 12
check "it can read its sbd disk" lun_io b 13 "read 0 512"
check "it is unfenced" agent b on b

# ---- retiring a LUN ----

data=$(map_of a 12)
exits "the arbiter cannot be retired" 1 on a pr retire "$(map_of a 11)" --force
exits "a LUN that this node has not left needs --force" 1 on a pr retire "$data"
check "node a leaves the data LUN" on a pr leave "$data"
refused "node a retires it by force, with a warning" "warning: another node" 0 on a pr retire "$data" --force
end_node a KILL
boot_node a
check "it stays retired, although node b has a key" reaches a off 12
check "node a makes it a cluster disk again" on a pr join "$data"
check "node a sees the key of node b there" wait_until 3 has_nodes a 12 "1 2"

tgt --op delete --mode logicalunit --tid 1 --lun 2
on a ctl rescan --all >/dev/null
check "node a removes the map of the data LUN" wait_until 10 lacks_map a 12
refused "a missing LUN that node b has used fails its fence" "pathctl pr retire" 1 agent a off b
refused "pr status fails and names the missing LUN" "cluster disk $data" 1 on a pr status
check "node a retires the missing LUN" on a pr retire "$data" --force
check "pr status then succeeds" on a pr status
check "the fence then succeeds" agent a off b

# ---- a disk is added while node b is fenced, member c lacks the LUN, and node d has no storage ----

printf '3 c\n4 d\n' >>"$work/a/nodes"
on a ctl reload >/dev/null
start_array three 1 3
start_node c 3
node_log_in c one
check "added: node c is a member" reaches c joined 11
node_log_in a three
join_luns a 31
check "added: node a keeps writing" writes a 31
check "added: only node c is awaited" on a has_problem reservation-pending "node 3 has"
node_log_in c three
check "added: the LUN is reserved when node c has joined" wait_until 3 has_nodes a 31 "1 3"

# ---- that disk is retired while node c is away ----

end_node c KILL
check "retired: node c is fenced" agent a off c
data=$(map_of a 31)
check "retired: node a leaves the LUN" on a pr leave "$data"
check "retired: node a retires it" on a pr retire "$data"
boot_node c
check "retired: node c waits for an unfence" reaches c unregistered 11 31
check "retired: the unfence succeeds" agent c on c
refused "retired: monitor fails" "pr join.*pr retire" 1 agent c monitor
equals "retired: node c has not registered" "$(lun_query c 31 '.keys | length')" 0
check "retired: a host without a key writes" writes a 31
cannot_write "retired: node c keeps the LUN closed" c 31
check_json "retired: status names both commands" 0 'any(.problems[]; .hint | test("pr join.*pr retire"))' on c ctl status
check "retired: node c retires it too" on c pr retire "$(map_of c 31)"
check "retired: monitor then succeeds" agent c monitor
end_nodes a b c
