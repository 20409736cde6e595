#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Random events in the life of three nodes on LIO, with ACLs and `aptpl = yes`. Node a is a guest with the
# kernel data plane; b and c use the engine. Every user writes to a separate block, and the checks read the
# array's files. After each event:
#   - the block of a user that existed when its node was fenced has not changed since that fence
#   - every member writes to every cluster disk
#   - no retired LUN has a key
#   - the watchdog script restarts no member, and `monitor` passes on each
# Usage: life.sh SEED [EVENTS]
. "$(dirname "$0")/../lib.sh" "$@"
export PATHD_SOURCE=${PATHD_SOURCE:-$cluster_lib/../..}
export PATHD_TEST_BUILD=${PATHD_TEST_BUILD:-$PATHD_SOURCE/build-test}
export -f wait_until
RANDOM=$1
events=${2:-40} cluster_limit=$((300 + ${2:-40} * 30))

declare -A ids=([a]=1 [b]=2 [c]=3)
declare -A state=()  # member; or, after a fence: running, hung or off
declare -A users=()  # "NODE LUN": the tag of the current user
declare -A fenced=() # "LUN TAG": the number in that block after the fence
declare -A wwids=()
declare -A missed # by node: the LUNs that were retired in its absence
disks=() retired=() last_tag=0 step=setup

finish() {
	local node
	for node in b c; do
		[ -z "${scenario_failed:-}" ] || cp -r "$work/$node" "$PATHD_KERNEL_LOGS/"
		[ "${state[$node]:-off}" = off ] || power_off $node
	done
	[ "${state[a]:-}" != hung ] || on a signal_daemon CONT
	end_guests
	exit
}
must() { # DESCRIPTION COMMAND...: a failure ends the test, because the state of the cluster is then unknown
	local node
	echo "$(date +%T) $step: $1" >&2
	check "$step: $1" "${@:2}" && return
	for node in $(nodes_in member running); do
		{ on "$node" ctl status; on "$node" pr status; } | sed "s/^/$node: /" >&2
	done
	mkdir -p "$PATHD_KERNEL_LOGS"
	finish
}
nodes_in() { # STATE...
	local node
	for node in a b c; do [[ " $* " != *" ${state[$node]:-off} "* ]] || echo $node; done
}
pick() { # VARIABLE CHOICE...: fails without a choice. It does not fork, so that the seed applies.
	local index
	[ $# -gt 1 ] && index=$((2 + RANDOM % ($# - 1))) && printf -v "$1" %s "${!index}"
}

# ---- the checks ----

number_on_disk() { od -An -tu8 -j $(($2 * 4096)) -N 8 "$work/array/d$1.img" | tr -d ' '; } # LUN TAG
has_advanced() { [ "$(number_on_disk "$1" "$2")" -gt "$3" ]; }                                # LUN TAG NUMBER
members_write() {
	local node lun
	local -A before=()
	for node in $(nodes_in member); do
		for lun in "${disks[@]}"; do before[$node $lun]=$(number_on_disk "$lun" "${users[$node $lun]}"); done
	done
	for node in $(nodes_in member); do
		for lun in "${disks[@]}"; do
			wait_until 9 has_advanced "$lun" "${users[$node $lun]}" $((${before[$node $lun]} + 1)) ||
				{ echo "node $node does not write to LUN $lun"; return 1; }
		done
	done
}
fenced_users_are_silent() {
	local block
	for block in "${!fenced[@]}"; do
		[ "$(number_on_disk $block)" = "${fenced[$block]}" ] ||
			{ echo "wrong data: the user with tag ${block#* } wrote to LUN ${block% *} after its fence"; return 1; }
	done
}
retired_luns_are_free() {
	local lun
	for lun in "${retired[@]}"; do on array has_no_keys "$lun" || { echo "LUN $lun has keys"; return 1; }; done
}

# ---- what an administrator and a cluster manager do ----

agent() { # NODE ACTION [OTHER-NODE]
	local lun shared=''
	for lun in "${disks[@]}"; do shared+=${wwids[$lun]},; done
	on "$1" agent "$shared" "${@:2}"
}
power_on() { # NODE
	if [ "$1" = a ]; then
		start_guest a 11 long/life-node
	else
		start_process "$1" unshare --mount --pid --fork --kill-child --mount-proc \
			"$cluster_lib/long/engine-host" "$work/$1" "$cluster_lib/long/life-node"
	fi
	must "node $1 boots" guest_reply "$1"
	must "node $1 starts pathd" on "$1" start_daemon "$1" "${ids[$1]}"
	state[$1]=running
}
power_off() { # NODE
	if [ "$1" = a ]; then
		kill_guest a
	else
		kill -KILL "${guest_pid[$1]}"
		wait "${guest_pid[$1]}" 2>/dev/null
		release_guest "$1"
	fi
	state[$1]=off
}
sees_lun() { # NODE LUN: on both paths
	on "$1" pr status "${wwids[$2]}" --json | jq -e '[.reservations[0].paths[] | select(.reason != "down")] | length == 2'
}
await_luns() { # NODE LUN...
	local lun
	on "$1" ctl rescan --all >&2
	for lun in "${@:2}"; do must "node $1 finds LUN $lun" wait_until 9 sees_lun "$1" "$lun"; done
}
start_user() { # NODE LUN
	users[$1 $2]=$((++last_tag))
	must "node $1 starts the user with tag $last_tag on LUN $2" on "$1" start_writer "$2" $last_tag
}
admit() { # NODE: it has no users
	local lun
	await_luns "$1" "${disks[@]}" ${missed[$1]:-}
	for lun in ${missed[$1]:-}; do must "node $1 leaves the retired LUN $lun" on "$1" pr leave "${wwids[$lun]}"; done
	must "node $1 is unfenced" agent "$1" on "$1"
	state[$1]=member missed[$1]=
	for lun in "${disks[@]}"; do start_user "$1" "$lun"; done
}
fence() { # VICTIM
	local fencer lun tag
	pick fencer $(nodes_in member)
	must "node $fencer fences node $1, which is ${state[$1]}" agent "$fencer" off "$1"
	for lun in "${disks[@]}"; do
		tag=${users[$1 $lun]}
		fenced[$lun $tag]=$(number_on_disk "$lun" "$tag")
	done
}
must_reboot() { ! on "$1" watchdog; } # NODE
# An impatient administrator first tries it without a reboot. The checks judge the effect.
readmit() { # NODE
	agent "$1" on "$1" >&2 && sleep 2
	must "the watchdog script fails on node $1" must_reboot "$1"
	if ((RANDOM % 2)); then
		must "node $1 stops its users" on "$1" stop_writers
		must "node $1 is unfenced without a reboot" on "$1" pr unfence --without-reboot
	else
		power_off "$1"
		power_on "$1"
	fi
	admit "$1"
}
create_lun() { # sets $lun
	lun=${#wwids[@]}
	must "the array creates LUN $lun" on array add_lun "$lun"
	wwids[$lun]=$(on array lio_wwid "d${lun}f")
	disks+=("$lun")
}

# ---- the events; each fails if it is impossible in the current state ----

event_fence() {
	local victim how
	[ "$(nodes_in member | wc -l)" -gt 1 ] || return
	pick victim $(nodes_in member)
	pick how running hung off
	case $how in
	hung) on "$victim" signal_daemon STOP ;;
	off) power_off "$victim" ;;
	esac
	state[$victim]=$how
	fence "$victim"
}
event_return() {
	local node
	pick node $(nodes_in running hung off) || return
	[ "${state[$node]}" != hung ] || on "$node" signal_daemon CONT
	if [ "${state[$node]}" = off ]; then
		power_on "$node" && admit "$node"
	else
		readmit "$node"
	fi
}
event_hang() {
	local node
	pick node $(nodes_in member)
	on "$node" signal_daemon STOP
	sleep $((1 + RANDOM % 6))
	must "the daemon of node $node continues" on "$node" signal_daemon CONT
}
event_reboot() { # of one member, or of all
	local node nodes
	pick nodes $(nodes_in member) "$(nodes_in member)"
	for node in $nodes; do power_off "$node"; done
	for node in $nodes; do power_on "$node"; done
	sleep $((RANDOM % 5))
	for node in $nodes; do admit "$node"; done
}
has_all_paths() { # NODE
	on "$1" ctl path list --json | jq -e "[.paths[] | select(.usable or .state == \"marginal\")] | length == 2 * ${#wwids[@]}"
}
await_paths() {
	local node
	for node in $(nodes_in member); do must "node $node has all its paths" wait_until 9 has_all_paths "$node"; done
}
event_failover() {
	await_paths
	must "a controller fails" on array fail_controller
	((RANDOM % 2)) || event_fence
	must "the members write through the other controller" members_write
	must "the controller returns" on array restore_controller
}
event_array_restart() {
	must "the array restarts and keeps the keys" on array restart_array keeps
	must "the members write again" members_write
	await_paths # LIO hides the preserved key of a path until it has logged in
}
reports_loss() { on "$1" pr status --json | jq -e 'any(.reservations[]; .state == "fenced")'; } # NODE
event_key_loss() {
	local node first members
	members=$(nodes_in member)
	pick first $members
	must "the array restarts and loses all keys" on array restart_array loses
	for node in $members; do
		must "node $node reports the loss" wait_until 9 reports_loss "$node"
		state[$node]=running
	done
	readmit "$first"
	for node in ${members/$first/}; do
		((RANDOM % 2)) || fence "$node"
		readmit "$node"
	done
}
event_add() {
	local node lun
	[ ${#disks[@]} -lt 4 ] || return
	create_lun
	for node in $(nodes_in member); do
		await_luns "$node" "$lun"
		start_user "$node" "$lun"
	done
	for node in $(nodes_in member); do must "node $node joins LUN $lun" on "$node" pr join "${wwids[$lun]}"; done
	must "LUN $lun is reserved" on array is_reserved "$lun"
}
# The last leave ends the protection, so the fenced nodes are powered off first.
event_retire() {
	local node lun=${disks[0]}
	[ ${#disks[@]} -gt 2 ] || return
	await_paths
	for node in $(nodes_in running hung); do power_off "$node"; done
	for node in $(nodes_in member); do
		on "$node" stop_writers "$lun"
		must "node $node leaves LUN $lun" on "$node" pr leave "${wwids[$lun]}"
	done
	for node in $(nodes_in off); do missed[$node]+=" $lun"; done
	retired+=("$lun") disks=("${disks[@]:1}")
}

ip addr add 10.0.1.1/24 dev hub
ip addr add 10.0.2.1/24 dev hub
start_guest array 2 array
must "the array boots" guest_reply array
create_lun
for node in a b c; do
	power_on $node
	must "node $node logs in" on $node first_login
	await_luns $node 0
	must "node $node joins" on $node pr join "${wwids[0]}"
done
must "the LUN is reserved" on array is_reserved 0
for node in a b c; do admit $node; done
event_add

for ((count = 1; count <= events; count++)); do
	until pick event fence fence fence return return return hang reboot reboot failover failover \
		array_restart key_loss add retire && step="event $count ($event)" && "event_$event"; do :; done
	must "the members write" members_write
	must "no fenced user has written" fenced_users_are_silent
	must "no retired LUN has a key" retired_luns_are_free
	for node in $(nodes_in member); do
		must "the watchdog script spares node $node" on "$node" watchdog
		must "monitor passes on node $node" agent "$node" monitor
	done
done
finish
