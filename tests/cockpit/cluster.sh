#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Uses the Reservations tab on node a of a cluster with two nodes.
[ -n "${isolated:-}" ] || exec env isolated=yes "$(dirname "$0")/../lib/isolate" bash "$0" "$@"
. "$(dirname "$0")/../scenarios/lib.sh" "$1"
. "$(dirname "$0")/lib.sh"
. "$(dirname "$0")/../lib/fencing.sh"
needs "${cockpit_programs[@]}"
needs_reboots

has_row() { see "[data-map=$1]" "^$1$2\$"; } # MAP REGEX: matches the text of its further cells

start_array one 3 1
wwid=$(tgt_wwid 11)
for node in a b; do
	mkdir "$work/$node"
	on $node start_pathd - <<<$'[daemon]\nallow-unprivileged-status = yes\n[reservation]\ncheck-interval = 1s'
	printf -v "pid_$node" %s "$pathd_pid"
	on $node ctl node set --name "iqn.2026-01.org.example:$node" >/dev/null
	node_log_in $node one
done
ln -s "$work/a/run" /run/pathd
on a ctl map rename "$wwid" quorum >/dev/null && on a ctl map rename "$(tgt_wwid 12)" data >/dev/null && start_browser && start_cockpit || exit 1

step "without a cluster, the tab shows the commands that create one" 'press Reservations && see .empty "node set"'
id=0
for node in a b; do
	on $node ctl node set --cluster-id aabbccccbbaa --node-id $((++id)) --nodes 1=alpha,2=beta >/dev/null
done
step "the tab shows the cluster ID and the missing reservation" 'on a pr join $wwid && see dd aabbccccbbaa &&
	has_row quorum "joinednokeyno keyLeave" && see .alert "any host can write"'
step "the second node appears in the matrix" 'on b pr join $wwid && has_row quorum joinedyeskeykeyLeave'
step "each node is shown with its key" 'see "[data-node=\"1\"] code" ^aabbccccbbaa0001$ && see "[data-node=\"2\"] code" ^aabbccccbbaa0002$'
step "the Fence dialog names the volume that a fence would not cover" 'press "Fence: beta" && see "dialog .alert" "would not stop its writes.*: data" &&
	press Cancel && dialog_closes'
step "Join explains a cluster disk" 'press "Join: data" && see dialog "outside the cluster"'
step "Join makes one" 'press Join && dialog_closes && on b pr join "$(tgt_wwid 12)" && has_row data joinedyeskeykeyLeave &&
	press "Details: data" && see tr aabbccccbbaa00022beta'
press "Details: data"

start_user a 12
step "Leave names its consequence, and fails for a map in use" 'press "Leave: data" && see dialog "no longer write.*data" &&
	press Leave && see "dialog .alert" && has_state a joined 12'
end_spawned "$spawned"
step "Leave removes the key from one LUN, which the other node still reserves" 'press Leave && dialog_closes &&
	has_row data "not a cluster diskyesno keykeyJoin"'
step "Leave of the node names its consequence" 'press "Leave: alpha" && see dialog "cannot fence"'
step "the node leaves" 'press Leave && dialog_closes && has_row quorum "not a cluster diskyesno keykeyJoin" && lacks "[aria-label^=Fence]"'
step "the node joins again" 'press "Join: quorum" && see dialog && press Join && dialog_closes &&
	press "Join: data" && see dialog && press Join && dialog_closes && has_row data joinedyeskeykeyLeave'

target=$(on a query ".targets[0].name" target list)
step "a logout warns of the cluster disks" 'press Targets && choose $target "Log out" &&
	see "dialog .alert" "(quorum, data|data, quorum).*cannot fence" && on a ctl logout $target --dry-run 2>&1 | grep "warning: data: .*cannot fence"'
step "afterwards, the hint is to log in again" 'press "Log out" && dialog_closes && press Reservations && see .alert "2 maps.*missing.*Hint: log in to" &&
	node_log_in a one && has_row data joinedyeskeykeyLeave'

step "the key of an unlisted node is marked" 'on b pr leave --all && on a ctl node set --nodes 1=alpha && on b pr join $wwid "$(tgt_wwid 12)" &&
	has_row data "joinedyeskeyunlisted keyLeave" && see .alert "not in the node list"'
on a ctl node set --nodes 1=alpha,2=beta >/dev/null
step "Fence names its consequence" 'press "Fence: beta" && see dialog "beta.*loses access.*data.*reboot"'
step "Enter cancels it" 'type_keys "$key_enter" && dialog_closes && writes b 12'
step "a fence that runs cannot be cancelled" 'press "Fence: beta" && see dialog && kill -STOP $pid_a && press Fence &&
	see dialog "running, and cannot be cancelled" && press Hide && see .running "Running: Fence"; shown=$?; kill -CONT $pid_a; ((shown == 0))'
step "the page shows that the other node is fenced" 'see dialog "Fence.*succeeded" && press Close &&
	has_row data "joinedyeskeyno keyLeave" && see "[data-node=\"2\"]" "no key, and is locked out" && lacks "[data-node=\"2\"] :is(code, button)"'
cannot_write "it cannot write" b 12

step "a fence of this node is shown" 'reaches b fenced 11 12 && on b pr unfence --all --without-reboot && on b pr fence alpha --all &&
	set_theme dark && see "[data-node=\"1\"]" fenced && see "[data-map=data][data-state=fenced]" && see .alert "must reboot"'
step "Unfence is refused before a reboot" 'set_theme light && press "Unfence: alpha" && see dialog && press Unfence &&
	see "dialog .alert" reboot && has_state a fenced 11 12'
press Cancel
end_nodes a
boot_node a
step "Unfence restores access after a reboot" 'see "[data-map=data][data-state=unregistered]" && press "Unfence: alpha" && see dialog &&
	press Unfence && dialog_closes && has_row data joinedyeskeykeyLeave && writes a 12'
step "the tab fits a narrow window" 'resize 400 800 && is "$(js "return document.documentElement.scrollWidth <= innerWidth")" true'
resize 1280 800
equals "the page raised no exception and broke no content security rule" "$(page_errors)" ""

chmod o+x "$work" "$work/a"
start_cockpit nobody || exit 1
step "only an administrator can fence" 'press Reservations && press "Fence: beta" && see dialog && press Fence &&
	see "dialog .alert" "administrative access" && writes b 12'
end_nodes a b
