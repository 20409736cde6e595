#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests what `pathctl pr` prints during the setup of a cluster. The periodic read of the keys is too rare to help.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
needs_reboots

run() { on "$1" pr "${@:2}" >"$work/out" 2>&1; } # NODE ARGUMENT…
printed() { cat "$work/out"; grep -qE -- "$1" "$work/out"; } # REGEX

start_array one 3 1
first=$(tgt_wwid 11) second=$(tgt_wwid 12)
for node in a b c; do
	mkdir "$work/$node"
	on $node start_pathd - <<<$'[reservation]\ncheck-interval = 60s'
	printf -v "pid_$node" %s "$pathd_pid"
	on $node ctl node set --name "iqn.2026-01.org.example:$node" >/dev/null
	on $node ctl node set --cluster-id aabbccccbbaa --node-id "$(tr abc 121 <<<$node)" --nodes 1=a,2=b >/dev/null
	node_log_in $node one
done
on a ctl map rename "$first" disk10 >/dev/null
on a ctl map rename "$second" disk9 >/dev/null

refused "an unknown arbiter is reported as a missing map" "map mpath9 not found" 1 on a pr join mpath9 --arbiter
refused "a missing corosync is explained" "not running|built without" 1 on a ctl node set --ids-from corosync
run a join "$first" --arbiter
check "the first join names the awaited node, and does not suggest --force" eval 'printed "node 2" && ! printed --force'
run c join "$first" --arbiter
check "a refused first join suggests no unfence" eval 'printed "already registered" && ! printed unfence'
refused "an unfence then refers to the join" "pr join MAP --arbiter" 7 on c pr unfence --all --force
refused "an arbiter on which the other node has no key is refused" "node 1 .* another arbiter" 1 \
	on b pr join "$second" --arbiter
check "that LUN does not become a cluster disk" has_state b off 11 12
check "node b joins the same arbiter without a warning" eval 'run b join "$first" --arbiter && ! printed warning'
run a status
check "pr status immediately shows another node's join" printed '^disk10 .* joined +yes +key +key$'
run b join "$second"
run a status
check "it immediately shows a new cluster disk" printed '^disk9 +join'
equals "its rows are sorted by name" "$(grep -om2 '^disk[0-9]*' "$work/out" | xargs)" "disk9 disk10"
check "a member lists the map that a fence does not cover" printed "$(map_of a 13)"

refused "the fence of an unlisted ID succeeds with a warning" "warning: node 7" 0 on a pr fence 7 --all
check "node b is fenced without a warning" eval 'reaches a joined 11 12 && run a fence 2 --all && ! printed warning'
run a status
check "node a shows that fence" printed '^disk9 +joined +yes +key +fenced$'
run b status
check "a fenced node lists no uncovered maps" eval 'printed "arbiter\) +fenced" && ! printed "$(map_of b 13)"'
reboot_node b
reaches b unregistered 11 12
run b status
check "a rebooted node lists none either" eval 'printed unregistered && ! printed "$(map_of b 13)"'
run b unfence --all
run a status
run b leave --all
run a status
check "a node that has returned and left is not shown as fenced" printed '^disk9 +joined +yes +key +no key$'

on c ctl node set --node-id 2 >/dev/null
refused "--force accepts an arbiter on which the other node has no key, and names the closed LUNs" "warning: not joined" 0 \
	on c pr join "$(tgt_wwid 13)" --arbiter --force
end_nodes a b c
