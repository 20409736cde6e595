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
send_line release

# ---- creation ----

# Send all commands in one write, so that a busy host cannot delay some of them.
cat >&"$drive_in" <<ASKED
$base round-robin 2000 $a/0
$base round-robin 2000 $a/0 $b/0
$base round-robin 2000 $a/0 $b/0 $c/0
$base round-robin 2000 $a/0 $b/0 $c/0 $d/0
ASKED
check "a map is created" eventually table_is disk "0 $sectors multipath 1 queue_if_no_path 0 1 1 round-robin 0 4 1 $a 1 $b 1 $c 1 $d 1"
equals "paths that appear together cause a single table load" "$(loads disk)" 1
equals "the UUID is mpath- and the WWID" "$(dmsetup info -c --noheadings -o uuid disk)" mpath-wwid1
send_line "device 1"
expect_line "the map's device name is reported" " device dm-" 5
start_udev
settle
listen
send_line "$base round-robin 2000 $a/0 $b/0 $c/0 $d/0"
nap 0.5
equals "publishing an unchanged map loads no table" "$(loads disk)" 0

# ---- path states change by message ----

send_line "$base round-robin 2000 $a/0x $b/0 $c/0 $d/0"
check "a path published as unusable is failed" eventually states_are disk "F A A A"
send_line "fail $b $c"
check "paths are failed by device number" eventually states_are disk "F F F A"
send_line "$base round-robin 2000 $a/0 $b/0 $c/0 $d/0"
check "paths published as usable are reinstated" eventually states_are disk "A A A A"
equals "these changes load no table" "$(loads disk)" 0
expect_no_line "these changes are not reported as kernel path failures" path_failed

# ---- paths that the kernel fails during verified I/O ----

map=disk
start_traffic 200
echo offline >"/sys/block/${disks[0]}/device/state"
expect_line "a path that the kernel failed is reported" " path_failed 1 1" 5
check "the path stays failed" states_are disk "F A A A"
send_line "$base round-robin 2000 $a/0 $b/0 $c/0 $d/0"
nap 0.3
check "publishing the path without a new verification does not reinstate it" states_are disk "F A A A"
echo running >"/sys/block/${disks[0]}/device/state"
send_line "$base round-robin 2000 $a/0@1 $b/0 $c/0 $d/0"
check "the path is reinstated after it is verified" eventually states_are disk "A A A A"
declare -A selector=([failover]=queue-length [round-robin]=round-robin [round-robin-subset]=round-robin
	[least-queue-depth]=queue-length [weighted-paths]=queue-length [least-blocks]=service-time)
selector_is() { [[ $(dmsetup table "$1") == *" $2 0 "* ]]; } # MAP SELECTOR
for policy in failover:'0 1 2 3' least-queue-depth:'0 0 0 0' round-robin-subset:'0 0 1 1' \
	weighted-paths:'3 2 1 0' least-blocks:'0 0 0 0' round-robin:'0 0 0 0'; do
	read -r ga gb gc gd <<<"${policy#*:}"
	send_line "$base ${policy%:*} 2000 $a/$ga@1 $b/$gb $c/$gc $d/$gd"
	listen
	send_line "fail $b"
	send_line "$base ${policy%:*} 2000 $a/$ga@1 $b/$gb $c/$gc $d/$gd"
	check "all paths are active after a change to ${policy%:*} during I/O" eventually states_are disk "A A A A"
	check "the table has the path selector for ${policy%:*}" eventually selector_is disk "${selector[${policy%:*}]}"
done
stop_traffic "no I/O error during the path failures and policy changes"

# ---- path groups are switched by message ----

send_line "$base failover 2000 $a/0@1 $b/1 $c/2 $d/3"
failover="1 queue_if_no_path 0 4 1 queue-length 0 1 1 $a 1 queue-length 0 1 1 $b 1 queue-length 0 1 1 $c 1 queue-length 0 1 1 $d 1"
check "failover: each path has a separate group" eventually table_is disk "0 $sectors multipath $failover"
listen
group_in_use() { dmsetup status disk | awk '{ print $9 }'; }
group_is() { [ "$(group_in_use)" = "$1" ]; }
send_line "$base failover 2000 $a/0x@1 $b/1 $c/2 $d/3"
check "active group fails: the next group becomes active" eventually group_is 2
send_line "$base failover 2000 $a/1@2 $b/0 $c/2 $d/3"
nap 0.2
check "no failback: the active group stays active" group_is 2
check "the recovered path is reinstated without failback" states_are disk "A A A A"
send_line "$base failover 2000 $a/0@2 $b/1 $c/2 $d/3"
check "failback: the first group becomes active again" eventually group_is 1
equals "these changes load no table" "$(loads disk)" 0

