#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Upgrades three cluster nodes one at a time from an earlier commit (build_previous in tests/lib/build.sh),
# with fences between the two versions. Node a is upgraded as a member, b after it was fenced, and c is fenced
# while it has no daemon. Usage: upgrade-nodes.sh COMMIT
. "$(dirname "$0")/../lib.sh" "$@"
# shellcheck source=tests/lib/stamps.sh
. "$cluster_lib/../lib/stamps.sh"

builds=${PATHD_TEST_BUILD:-$(readlink -m "$cluster_lib/../../build-test")}
old=$builds/previous/$1 new=$builds/release
if [ ! -x "$old/pathd/pathd" ]; then
	echo "skip upgrade-nodes: $old is missing; tests/run builds it"
	exit
fi
cluster_limit=1200
declare -A id=([a]=1 [b]=2 [c]=3)

boot() { start_guest "$1" "1${id[$1]}" upgrading-node; } # NODE
start() {                                                # NODE BUILD
	guest_reply "$1" && on "$1" install_build "$2" && on "$1" start_node "$1" "${id[$1]}"
}
reboot() { kill_guest "$1" && boot "$1" && start "$1" "$new"; } # NODE
upgrade() { on "$1" install_build "$new" && on "$1" restart_pathd; } # NODE
state_of() { # NODE: what an upgrade must not change
	on "$1" kernel_state
	on "$1" ctl pr fences | jq -c '[.fences[] | [.map, .victim, .state, .requested_by, .requested_us]]'
	on target eval 'cat "$lio"/core/fileio_0/*/pr/res_pr_{generation,registered_i_pts}'
}
is_healthy() { on "$1" wait_until 6 ctl status --check || on "$1" ctl status --check; } # NODE
# The victim writes to the area 20 + ID of the arbiter, which the background I/O does not use.
fence_writer() { # NODE VICTIM
	local area=$((20 + id[$2])) medium written
	guest_send "$2" stamps write three $area 1000000
	check "node $2 is writing" on "$1" advances three $area || exit
	check "node $1 fences node $2" on "$1" agent off "$2" || exit
	medium=$(on "$1" stamps read three $area)
	written=$(guest_reply "$2")
	equals "all writers on node $2 fail" $? 1
	written=${written##*$'\n'}
	check "the medium has all acknowledged writes, and at most one more per writer" \
		are_next "$written" "$medium" || report_wrong_stamps "$written" "$medium"
	same_stamps "no write reaches the medium after the fence" "$(on "$1" stamps read three $area)" "$medium"
}
stays_out() { # NODE WHEN REGISTRATIONS…
	exits "$2, pr join fails on node $1" 3 "$1" pr join --all
	fatal_on_success exits "$2, node $1 cannot write to any LUN" 1 "$1" writes_to_any_lun
	held_by "$2, node $1 has no registration" "${@:3}"
}
must_reboot() { # NODE
	exits "the watchdog script requests a reboot of node $1" 128 "$1" watchdog
	equals "node $1 refuses an unfence before a reboot" \
		"$(on "$1" ctl pr unfence --all --json | jq -r '[.. | .cause? // empty] | unique[]')" fenced-map-in-use
}
has_returned() { # NODE READER
	local area=$((20 + id[$1])) written
	check "node $1 is joined again" all_are "$1" joined 2
	check "node $1 can write" on "$1" writes_to_any_lun
	exits "node $2 rereads the keys" 0 "$2" pr verify --all
	written=$(on "$1" stamps write three $area 5)
	same_stamps "node $2 reads what node $1 writes" "$(on "$2" stamps read three $area)" "$written"
	held_by "all nodes are registered" a:2 b:2 c:2
	check "the watchdog script accepts node $1" on "$1" watchdog
}

start_guest target 2 target
for node in a b c; do boot $node; done
check "the target boots" guest_reply target || exit
for node in a b c; do check "node $node starts the old version" start $node "$old" || exit; done
for node in a b c; do check "node $node joins" all_are $node joined 2 || exit; done

# ---- a member is upgraded ----

check "node a starts its I/O" on a start_io one
check "node b starts its I/O" on b start_io two
before=$(state_of a)
check "node a is upgraded" upgrade a
check "node a is still joined" all_are a joined 2
check "its I/O continues" on a io_completes
equals "its maps, its sessions and all keys are unchanged" "$(state_of a)" "$before"
for node in a b; do
	check "the status of node $node is ok" is_healthy $node
	exits "monitor succeeds on node $node" 0 $node agent monitor
done
check "node a has had no I/O error" on a stop_traffic "I/O"

# A package upgrade does not always restart the daemon.
on c install_build "$new"
exits "the new fence agent monitors the old daemon" 0 c agent monitor
check "the new watchdog script accepts the old daemon" on c watchdog

# ---- the old version fences the new one ----

fence_writer b a
check "node a reports that it is fenced" all_are a fenced 0
stays_out a "after the fence" b:2 c:2
exits "the new fence agent repeats the fence through the old daemon" 0 c agent off a
must_reboot a
check "node a reboots" reboot a
check "node a does not join after the reboot" all_are a unregistered 0
stays_out a "after the reboot" b:2 c:2
exits "node a is unfenced" 0 a agent on a
has_returned a b
check "node b has had no I/O error" on b stop_traffic "I/O"

# ---- the new version fences the old one ----

check "node a starts its I/O again" on a start_io one
fence_writer a b
check "node b reports that it is fenced" all_are b fenced 0
stays_out b "after the fence" a:2 c:2
must_reboot b
exits "the old version is unfenced with --without-reboot" 0 b pr unfence --all --without-reboot
has_returned b a

# ---- a fenced node is upgraded ----

fence_writer a b
check "node b reports that it is fenced" all_are b fenced 0
before=$(state_of b)
check "node b is upgraded" upgrade b
check "node b still reports that it is fenced" all_are b fenced 0
equals "its maps, sessions and fence records, and all keys are unchanged" "$(state_of b)" "$before"
stays_out b "after the upgrade" a:2 c:2
check "the sessions of node b reconnect" on b reconnect
stays_out b "after the reconnect" a:2 c:2
must_reboot b
exits "node b is unfenced with --without-reboot" 0 b pr unfence --all --without-reboot
has_returned b c

# ---- a node is fenced between its old daemon and its new one ----

on c end_pathd
fence_writer b c
on c start_pathd
check "the new daemon of node c notices that its key is gone" on c wait_until 6 eval '! watchdog'
stays_out c "after the upgrade" a:2 b:2
must_reboot c
check "node c reboots" reboot c
check "node c does not join after the reboot" all_are c unregistered 0
exits "node c is unfenced" 0 c agent on c
has_returned c a

check "node a has had no I/O error" on a stop_traffic "I/O"
for node in a b c; do
	check "the status of node $node is ok" is_healthy $node
	exits "monitor succeeds on node $node" 0 $node agent monitor
done
end_guests
