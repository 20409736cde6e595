#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The set-up of a cluster, its refusals, and what the commands report. LUNs 11 and 12 become cluster disks, 13 belongs
# to another cluster, and 14 stays a plain LUN. The periodic read of the keys is too rare to help.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
. "$(dirname "$0")/../lib/terminal.sh"
needs_reboots

node_set() { on "$1" ctl node set "${@:2}"; } # NODE OPTION…
prints() { "${@:2}" 2>&1 | tee "$work/prints.out" | grep -E -- "$1" || { cat "$work/prints.out"; false; }; } # REGEX COMMAND…
has_remedy() { # NODE REASON HINT: the status has exactly one problem, which matches both patterns
	on "$1" json_matches 0 ".problems | length == 1 and (.[0].reason | test(\"$2\")) and (.[0].hint | test(\"$3\"))" ctl status
}
reports() { # NODE MAPS ARGUMENT…: `pr ARGUMENT… --json` succeeds, and has a result for each of the MAPS
	check_json "pr $3 --json has a result for each map" 0 "(has(\"fault\") | not) and all(.results[]; .ok and .detail != \"\") and
		([.results[].what] | sort | join(\" \")) == \"$2\"" on "$1" pr "${@:3}"
}

start_array one 4 1
first=$(tgt_wwid 11) second=$(tgt_wwid 12) third=$(tgt_wwid 13)
share 11 12
for node in a b c; do
	mkdir "$work/$node"
	on $node start_pathd - <<<$'[reservation]\ncheck-interval = 60s'
	printf -v "pid_$node" %s "$pathd_pid"
	node_set $node --name "iqn.2026-01.org.example:$node" >/dev/null
	node_log_in $node one
	reaches $node off 11 12 13 14
	on $node ctl map rename "$first" disk10 >/dev/null
	on $node ctl map rename "$second" disk9 >/dev/null
done

# ---- the first node ----

refused "a join without IDs names the command that sets them" "node set --cluster-id" 7 on c pr join "$third"
node_set c --cluster-id 112233445566 --node-id 1 --nodes 1=gamma >/dev/null
join_luns c 13
refused "a missing corosync is explained" "not running|built without" 1 node_set a --ids-from corosync
node_set a --cluster-id aabbccccbbaa --node-id 1 >/dev/null
refused "a join needs a node list" "no list" 7 on a pr join "$first"
for list in 1=alpha,1=beta 1=alpha,2=alpha 1=alpha,beta 1=alpha,2=3 1=alpha,0=beta "1=alpha,2=be ta" 2=beta; do
	refused "the node list $list is rejected" "node list" 1 node_set a --nodes "$list"
done
printf '2 beta\n' >"$work/a/nodes"
equals "a reload reports a change of the file with the node list" "$(on a ctl reload)" "nodes: changed"
refused "a join refuses an ID that the list omits" "ID 1 is not in its node list" 7 on a pr join "$first"
exits "the list cannot be set while that file exists" 1 node_set a --nodes 1=x,2=y
rm "$work/a/nodes"
on a ctl reload >/dev/null
check "the node list is stored" node_set a --nodes 1=alpha,2=beta
refused "an unknown map is reported" "map mpath9 not found" 1 on a pr join mpath9
check_json "a join refuses another cluster's LUN" 6 '.fault.cause == "foreign-keys" and .results == []' on a pr join "$first" "$third"
check "no refused join has made a cluster disk" has_state a off 11 12 13 14
equals "none has registered a key" "$(keys_on a 11), $(on a persist -i -k "$(map_of a 13)" | grep -c 0xaabb)" "none, 0"
refused "monitor fails without a cluster disk" "pr join" 1 agent a monitor

reports a "disk10 disk9" join "$first" "$second"
refused "a repeated join names the awaited node and its command" "node 2 .*pathctl pr join $first" 0 on a pr join disk10
check "status has one remedy for the disks that are not reserved" has_remedy a "not reserved" "pathctl pr join"
refused "monitor names the awaited node" "node 2" 1 agent a monitor
refused "the status of node b is not OFF" "not reserved" 1 agent a status beta
for node in a b; do
	check "node $node writes to the LUN without a reservation" writes $node 11
done

# ---- the second node ----

node_set b --cluster-id aabbccccbbaa --node-id 1 --nodes 1=alpha,2=beta >/dev/null
refused "a duplicate node ID is refused" "another host .* ID 1" 6 on b pr join "$first"
exits "an unfence refuses it too" 6 on b pr unfence "$first"
check "node b still writes after that" writes b 11
check "the ID is corrected" node_set b --node-id 2
start_user b 11
check "node b joins LUNs that it is using" on b pr join "$first" "$second"
end_spawned "$spawned"
check "pr status immediately shows that join on node a" prints '^disk10 +joined +yes +key +key$' on a pr status
for node in a b; do
	check "monitor succeeds on node $node" agent $node monitor
	check_json "node $node has no problem" 0 '.problems == []' on $node ctl status
	check "node $node need not reboot" watchdog $node
	check "node $node can write" writes $node 12
done
cannot_write "another host cannot write" c 11
equals "the agent uses the stored node list" "$(agent a list | xargs)" "alpha, beta,"
refused "the IDs of a member cannot change" "pr leave --all" 1 node_set b --node-id 3 --nodes 1=alpha,3=beta
check "another program cannot change the keys" eval '! on b persist -o -I -S 77 disk10'
equals "the keys are unchanged" "$(keys_on a 11)" "1 2"

# ---- what the commands show ----

check "pr status has a column for each node" prints '^MAP .* 1 \(alpha\) +2 \(beta\)$' on a pr status
equals "its rows are sorted by name" "$(grep -o '^disk[0-9]*' "$work/prints.out" | xargs)" "disk9 disk10"
check "it lists the maps that a fence does not cover" prints "not stop its writes to these maps: .*$(map_of a 14)" on a pr status
check "doctor lists them" prints "its writes to these maps: .*$(map_of a 14)" on a ctl doctor --json
check "doctor warns that a cluster disk lacks APTPL" grep APTPL "$work/prints.out"
check "pr status MAP names the node" prints 'cluster aabbccccbbaa, node 2 \(beta\)' on a pr status "$first"
check "map show names the node" prints 'cluster aabbccccbbaa, node 2 \(beta\)' on a ctl map show "$first"
check "pr keys names the node" prints ' aabbccccbbaa +2 \(beta\)' on a pr keys
check "--output has no names" prints '^aabbccccbbaa0002 +node 2$' on a pr keys --output key,used-by
terminal_start 80 40 "$scenario_build/tools/pathctl" --socket "$work/a/run/pathd.sock" top disk9
check "top shows the state" shows ', cluster disk: joined$'
terminal_stop
for command in status keys; do
	check_json "pr $command --json has the keys of the nodes" 0 \
		'.reservations[0] | .state == "joined" and .covered and [.keys[].name] == ["alpha", "beta"]' on a pr $command disk9
done
reports a "disk10 disk9" verify

# ---- a fence ----

exits "an unknown name fences no node" 2 on a pr fence gamma
refused "the fence of an unknown ID fails" "node 7 is not in the node list" 1 on a pr fence 7 --all
exits "the status of node b is ON" 0 agent a status beta
reports a "disk10 disk9" fence beta
check "an event reports the fence" on a has_event key-preempted
exits "the status of node b is OFF" 2 agent a status beta
check "pr status shows the fence on node a" prints '^disk9 +joined +yes +key +no key$' on a pr status
check "pr status shows it on node b" prints '^disk9 +fenced ' on b pr status
check "status has one remedy for a fenced node" has_remedy b fenced "reboot.*pathctl pr unfence"
check_json "pr unfence --json reports the cause" 3 '.fault.cause == "fenced"' on b pr unfence
reboot_node b
check "the settings survive a reboot" reaches b unregistered 11 12
check_json "status names the remedy after the reboot" 0 '[.problems[].hint | test("pathctl pr unfence")] | length > 0 and all' on b ctl status
for change in "--node-id 3 --nodes 1=alpha,3=beta" "--cluster-id aabbccccbb00"; do
	refused "node b cannot escape with $change" "cannot change the IDs" 1 node_set b $change
done
cannot_write "node b cannot write to a cluster disk" b 12
check "it can write to a plain LUN, such as an sbd disk" writes b 14
reports b "disk10 disk9" unfence

# ---- a foreign key ----

check "another cluster joins a LUN by force" on c pr join "$second" --force
check "pr status marks its key" prints '^MAP .* FOREIGN$' on a pr status
check "status reports it" on a has_problem foreign-key-registered 1122334455660001
exits "pr preempt needs --force for that key" 6 on a pr preempt 1122334455660001 disk9
reports a disk9 preempt 1122334455660001 disk9 --force
cannot_write "its owner cannot write" c 12
reports b "disk10 disk9" leave --all
exits "pr clear needs --force" 1 on a pr clear disk9
reports a disk9 clear disk9 --force

# ---- pathd.conf ----

printf '[map %s]\nreservation = %s\n' "$first" yes "$second" no >>"$work/b/pathd.conf"
on b ctl reload >/dev/null
check "reservation = yes declares a cluster disk" reaches b unregistered 11
cannot_write "it fails I/O before the join" b 11
check "status has one remedy for it" has_remedy b "not joined" "pathctl pr join --all"
check "that command joins it" eval 'on b pr join --all && writes b 11'
refused "a leave names the setting" "reservation = yes" 1 on b pr leave --all
refused "reservation = no prevents a join" "reservation = no" 7 on b pr join "$second"
printf '[reservation]\nnode-id = 7\n' >>"$work/b/pathd.conf"
on b ctl reload >/dev/null
check "a member keeps its access after a change of node-id" writes b 11
equals "it keeps its key" "$(keys_on a 11)" "1 2"
share 11
check "a fence of its old ID succeeds" agent a off beta
cannot_write "it stops the writes" b 11
end_nodes a b c
