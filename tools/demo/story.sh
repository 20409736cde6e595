#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The steps that tools/quickstart shows. Each step checks its result. Usage: story.sh kernel|engine BUILD
# shellcheck disable=SC2154 # lab.sh sets the variables
# shellcheck source=/dev/null
. "$(dirname "$0")/lab.sh" "$1" "$2"
set -o pipefail

step=0
heading() { printf '\n== %d. %s\n' $((++step)) "$1"; }
try() { # COMMAND-LINE: prints it and runs it
	echo "\$ $1"
	eval "$1" 2>&1
}
show() { try "$1" || fail "the command failed with status $?"; }

# expect DESCRIPTION JQ-CONDITION PATHCTL-ARGUMENT…: waits until the reply meets the condition
expect() { wait_until 6 reply_meets "${@:2}" || fail "expected that $1"; }
reply_meets() { jq -en "input | $1" <<<"$(pathctl "${@:2}" --json)"; }
# A path that was slow is still up while pathd tests it, but gets no I/O.
expect_recovery() { expect "all paths are in use" '.paths | length == 8 and all(.state == "up" and .in_use)' path list; }
expect_shares() { # DESCRIPTION JQ-CONDITION: draws the bars; the condition applies to the array of paths
	lab measure && jq -e ".paths | $2" shares.json >&2 || fail "expected that $1"
}

group_sessions() {
	heading "Four sessions to one LUN become one map"
	discover || fail "cannot discover the target"
	show "pathctl login $iqn"
	expect "one map has four usable paths" '[.paths[] | select(.usable).map] == [range(4) | "mpath0"]' path list
	if [ "$plane" = kernel ]; then
		show "dmsetup table mpath0"
		has_active mpath0 4 || fail "expected that the table has four active paths"
	fi
	show "lab start-io    # fio writes and verifies data on mpath0 until the end"
}

compare_policies() {
	heading "The policy decides how much a slow path costs"
	show "lab delay 4 100    # the fourth portal responds 100 ms later"
	show "pathctl policy set mpath0 failover --preferred ${portals[0]} >/dev/null"
	expect_shares "the preferred path handles the I/O" '.[0].percent > 90'
	show "pathctl policy set mpath0 round-robin --reset >/dev/null"
	expect_shares "the paths have equal shares" 'all(.[:3][]; .percent > 15) and (.[3] | .percent > 15 or .state == "marginal")'
	show "pathctl policy set mpath0 least-queue-depth >/dev/null"
	expect_shares "the fast paths share most of the I/O" '.[3].percent < 20 and all(.percent < 90)'
	lab delay 4 0
}

add_lun() {
	show "lab add-lun    # on the array; the host needs no rescan"
	expect_recovery
	expect "the new LUN has a map" '[.maps[].state] == ["ok", "ok"]' map list
	show "pathctl map list --output map,state,size,paths,wwid"
}
delete_disk() {
	local disk
	disk=$(pathctl path list mpath0 --json | jq -r '.paths[] | select(.name == "3:0").device')
	spawn uevents.log udevadm monitor --udev --subsystem-match=block
	wait_until 6 grep -q ^UDEV uevents.log || fail "cannot monitor udev"
	show "echo 1 >/sys/block/$disk/device/delete    # a mistake, which pathd repairs"
	wait_until 6 grep -qE ' add .*:0/block/sd' uevents.log || fail "expected that udev reports a new disk"
	sed -nE 's,^UDEV.* (add|remove) .*:0/block/(sd[a-z]+) .*,  udev event: \1 \2,p' uevents.log
	wait_until 6 has_active mpath0 4 || fail "expected that the table has four active paths again"
	expect_recovery
	show "pathctl events --past | grep -o 'path 3:0: .*' | tail -n 2"
}
follow_changes() {
	if [ "$plane" = kernel ]; then
		heading "pathd follows udev events: a new LUN and a deleted disk"
		add_lun
		delete_disk
	else
		heading "pathd detects a new LUN"
		add_lun
	fi
}

pull_cable() {
	heading "A cable is pulled, and I/O continues on the other paths"
	show "lab unplug 2"
	expect "the status names $second_link" "any(.problems[]; .object == \"$second_link\" and .io == \"continues\")" status
	show "pathctl status | sed '/^\$/Q'"
	echo '$ lab measure'
	expect_shares "the other paths handle the I/O" '.[1].percent < 3 and all(.[0, 2, 3]; .requests > 0)'
	lab plug 2
	expect_recovery
}

fence_node() {
	local cluster=aabbccccbbaa
	heading "A second node joins and is fenced; a key is the cluster ID and the node ID"
	show "pathctl node set --cluster-id $cluster --node-id 1 --nodes 1=alpha,2=beta"
	show "beta pathctl node set --cluster-id $cluster --node-id 2 --nodes 1=alpha,2=beta"
	beta expect "beta has four paths" 'all(.paths[]; .usable)' path list mpath0
	show "beta pathctl pr join mpath0 >/dev/null"
	show "pathctl pr join mpath0 >/dev/null"
	expect "both nodes have a key" "[.reservations[0].keys[].key] | sort == [\"${cluster}0001\", \"${cluster}0002\"]" pr status mpath0
	show "pathctl pr keys mpath0 --output key,cluster,node,registrations"
	show "beta write"
	show "pathctl pr fence beta"
	! try "beta write" || fail "expected that the fenced node cannot write"
	beta expect "beta detects the fence" '.reservations[0].state == "fenced"' pr status mpath0
	expect "only alpha has a key" '[.reservations[0].keys[].node] == [1]' pr status mpath0
	lab measure >&2 || fail "expected that the I/O of alpha continues"
}

show_history() {
	heading "The history shows what happened"
	expect "the history has the pulled cable" \
		"any(.incidents[] | (.problems // [.])[]; .object == \"$second_link\" and .end_us and (.transient | not))" history
	show "pathctl history"
}

echo "The lab runs $description."
start_lab
group_sessions
compare_policies
follow_changes
pull_cable
fence_node
show_history
lab stop-io >summary || fail "$(<summary)"
echo
echo "To type these commands yourself, run tools/quickstart --shell and follow docs/tutorial.md."
echo "quickstart: ok: $(<summary), with the $plane data plane"
