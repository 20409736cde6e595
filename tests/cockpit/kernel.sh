#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Uses the Cockpit page with the kernel data plane. pathd runs in a guest; Cockpit and the browser run on the host.
[ -n "${isolated:-}" ] || exec env isolated=yes "$(dirname "$0")/../lib/isolate" bash "$0" "$@"
. "$(dirname "$0")/../scenarios/lib.sh" "$1"
. "$(dirname "$0")/lib.sh"
needs "${cockpit_programs[@]}" socat

start_guest && in_guest 'network 2; lio_disk one 64 && lio_target "$iqn" 2 one && start_pathd' && start_browser && start_cockpit || exit 1

step "a portal and a login lead to a device" 'see header "kernel data plane" && press "Add portal" && fill Address "10.0.1.2$key_enter" &&
	dialog_closes && press "Log in" && see dialog && press "Log in" && dialog_closes && see "[data-map]" "2 of 2" && see dd /dev/mapper/mpath0'
target=$(query ".targets[0].name" target list)
read -r first second < <(query '[.paths | sort_by(.portal)[].name] | join(" ")' path list)
step "each path shows its interface and disk" 'path_in $first up "^$first sd[a-z]i1" && path_in $second up "^$second sd[a-z]i2"'
step "saving the policy dialog without a change stores nothing" 'choose mpath0 "Change policy" && press Save && dialog_closes &&
	is "$(query .maps[0].policy_source map list)" built_in'
weights() { query '[.paths | sort_by(.portal)[].weight]' path list; }
step "the weight of an absent path is kept" 'ctl policy set mpath0 weighted-paths --weight "$first=10" --weight "$second=50" >&2 &&
	ctl logout $target --portal 10.0.2.2 >&2 && wait_until 5 lacks "[data-path=\"$second\"]" && choose mpath0 "Change policy" &&
	fill "Weight of path $first" 5 && press Save && dialog_closes && ctl login $target >&2 && is "$(weights)" "[5,50]"'
second=$(query '.paths | sort_by(.portal)[1].name' path list)
step "a failed login stores nothing" 'ctl logout $target --persistent-only >&2 && in_guest "fault refuse on 2" && ctl logout $target --portal 10.0.2.2 >&2 &&
	press Targets && choose $target "Log in" && press 10.0.1.2:3260 && press "Persistent: log in again after a reboot" && press "Log in" &&
	see "dialog .alert" refused && press Cancel && is "$(query .records persistent list)" "[]" &&
	in_guest "fault refuse off 2" && ctl login $target >&2 && press Overview'
second=$(query '.paths | sort_by(.portal)[1].name' path list)
step "a policy is set" 'choose mpath0 "Change policy" && press round-robin-subset && press Save && see dialog weight && press Close && see dd round-robin-subset'
step "a mounted map shows its mount point" 'in_guest "mkfs.ext4 -qF /dev/mapper/mpath0 && mount -m /dev/mapper/mpath0 /run/data" &&
	see "[data-map]" /run/data && in_guest "umount /run/data"'
step "a device that has just been opened is not described as unused" 'press Targets && see td "logged in" &&
	in_guest "wait_map 2 20 && traffic_iops=10 start_traffic 600" && choose $target "Log out" && see "dialog li" "^mpath0( .in use.)? loses" && press Cancel'
step "each path shows its throughput and latency" 'press Overview && path_in $first up "iB/s.* ms" && path_in $second up "iB/s.* ms"'
step "a path of a map in use is failed" 'choose $first "Disable path" && see dialog "mpath0 .in use." && press "Disable path" && path_in $first admin-failed'
step "the path is reinstated" 'choose $first "Enable path" && path_in $first up'
step "a cut path is shown with its cause" 'in_guest "fault refuse on 2" && path_in $second down refused && see ".alert:first-child" "10.0.2.2.*refused"'
step "a map without a path is shown as queueing, not as idle" 'in_guest "fault refuse on 1" &&
	see "[data-map][data-state=queueing]" && see .alert "I/O is queued" && ! shows dd "^0 in flight"'
step "its latency is the age of the oldest request" 'see "[data-map]" "> [0-9.]+ s" && see "[data-plot=Throughput] strong" stalled'
step "the history has the cut and its events" 'press History && see "[data-incident=open] tr" "path $second" && press Overview'
step "the paths recover" 'in_guest "fault refuse off 1; fault refuse off 2" && see "[data-map][data-state=ok]"'
step "the latency of the map includes the time in the queue" 'json_matches 0 ".maps[0].stats.waited_us > 1e6" ctl map list'
step "a logout fails while the device is open" 'press Targets && choose $target "Log out" && see "dialog li" "mpath0 .in use." && press "Log out" &&
	see "dialog .alert" "Hint: unmount[^-]*$"'
intact check "I/O had no errors" in_guest "stop_traffic traffic && settle"
step "a logout removes the unused map" 'press "Log out" && dialog_closes && press Overview && see .empty "Log in to a target"'
step "a LUN without a map is shown as a plain disk" 'in_guest use_plain_disks && ctl login "$target" --portal 10.0.1.2 >&2 &&
	see header "1 volume" && see "[data-map][data-state=ok]" "sd[a-z] plain disk" && see dd "I/O fails after 120 s"'
step "a plain disk shows its mount point" 'in_guest mount_plain_disk && see "[data-map]" /run/data'
step "a plain disk without a path is shown as queueing" 'in_guest "fault refuse on 1" && see "[data-map][data-state=queueing]" &&
	see .alert.danger "plain disk sd[a-z], I/O is queued and will fail in" && in_guest "fault refuse off 1" && see "[data-map][data-state=ok]"'
equals "the page raised no exception and broke no content security rule" "$(page_errors)" ""
