#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests a map over four SCSI hosts that present one disk: the number of table loads, messages and policy
# changes during verified I/O, reports of paths that the kernel fails, and path group switches.
. "$(dirname "$0")/../lib.sh" "$@"

# shellcheck source=tests/kernel/maps.sh
. "$kernel_lib/maps.sh"

four_paths
base="publish 1 disk wwid1 $sectors"
start_udev
settle
listen
start_drive
ask release

# ---- creation ----

# Send all commands in one write, so that a busy host cannot delay some of them.
cat >&"$drive_in" <<ASKED
$base round-robin 2000 $a/0
$base round-robin 2000 $a/0 $b/0
$base round-robin 2000 $a/0 $b/0 $c/0
$base round-robin 2000 $a/0 $b/0 $c/0 $d/0
ASKED
check "a map is made" soon table_is disk "0 $sectors multipath 1 queue_if_no_path 0 1 1 round-robin 0 4 1 $a 1 $b 1 $c 1 $d 1"
equals "of paths that come together it is made once" "$(loads disk)" 1
equals "its UUID" "$(dmsetup info -c --noheadings -o uuid disk)" mpath-wwid1
ask "device 1"
hears "its device is told" " device dm-" 5
start_udev
settle
listen
ask "$base round-robin 2000 $a/0 $b/0 $c/0 $d/0"
nap 0.5
equals "published as it is, nothing is loaded" "$(loads disk)" 0

# ---- path states change by message ----

ask "$base round-robin 2000 $a/0x $b/0 $c/0 $d/0"
check "a path that must rest is failed" soon states_are disk "F A A A"
ask "fail $b $c"
check "devices are failed in all maps" soon states_are disk "F F F A"
ask "$base round-robin 2000 $a/0 $b/0 $c/0 $d/0"
check "what is published as usable is reinstated" soon states_are disk "A A A A"
equals "none of that loads a table" "$(loads disk)" 0
not_heard "and none of it counts as a failure by the kernel" path_failed

# ---- paths that the kernel fails during verified I/O ----

map=disk
start_traffic 200
echo offline >"/sys/block/${disks[0]}/device/state"
hears "a path that the kernel failed is told" " path_failed 1 1" 5
check "and stays failed" states_are disk "F A A A"
ask "$base round-robin 2000 $a/0 $b/0 $c/0 $d/0"
nap 0.3
check "until it is found good again" states_are disk "F A A A"
echo running >"/sys/block/${disks[0]}/device/state"
ask "$base round-robin 2000 $a/0@1 $b/0 $c/0 $d/0"
check "then it is reinstated" soon states_are disk "A A A A"
declare -A selector=([failover]=round-robin [round-robin]=round-robin [round-robin-subset]=round-robin
	[least-queue-depth]=queue-length [weighted-paths]=round-robin [least-blocks]=service-time)
selector_is() { [[ $(dmsetup table "$1") == *" $2 0 "* ]]; } # MAP SELECTOR
for policy in failover:'0 1 2 3' least-queue-depth:'0 0 0 0' round-robin-subset:'0 0 1 1' \
	weighted-paths:'3 2 1 0' least-blocks:'0 0 0 0' round-robin:'0 0 0 0'; do
	read -r ga gb gc gd <<<"${policy#*:}"
	ask "$base ${policy%:*} 2000 $a/$ga@1 $b/$gb $c/$gc $d/$gd"
	listen
	ask "fail $b"
	ask "$base ${policy%:*} 2000 $a/$ga@1 $b/$gb $c/$gc $d/$gd"
	check "policy ${policy%:*} under traffic" soon states_are disk "A A A A"
	check "its selector" soon selector_is disk "${selector[${policy%:*}]}"
done
stop_traffic "verified traffic through all of that"

# ---- path groups are switched by message ----

ask "$base failover 2000 $a/0@1 $b/1 $c/2 $d/3"
failover="1 queue_if_no_path 0 4 1 round-robin 0 1 1 $a 1 round-robin 0 1 1 $b 1 round-robin 0 1 1 $c 1 round-robin 0 1 1 $d 1"
check "failover: a group for each path" soon table_is disk "0 $sectors multipath $failover"
listen
group_in_use() { dmsetup status disk | awk '{ print $9 }'; }
group_is() { [ "$(group_in_use)" = "$1" ]; }
ask "$base failover 2000 $a/0x@1 $b/1 $c/2 $d/3"
check "the group in use failed: the next is switched to" soon group_is 2
ask "$base failover 2000 $a/1@2 $b/0 $c/2 $d/3"
nap 0.2
check "no failback: the one in use stays" group_is 2
check "and the path is reinstated" states_are disk "A A A A"
ask "$base failover 2000 $a/0@2 $b/1 $c/2 $d/3"
check "failback: switched back" soon group_is 1
equals "none of that loads a table" "$(loads disk)" 0

