#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the kernel data plane's SCSI disk layer with scsi_debug: the device table and events, commands
# through sg, scans of single LUNs, deletion, device states and claims.
. "$(dirname "$0")/../lib.sh" "$@"

. "$(dirname "$0")/../disks-lib.sh"

start_udev
mkdir -p /run/pathd
scsi_debug dev_size_mb=8 max_luns=4 sector_size=512 add_host=2 vpd_use_hostno=0 no_uld=0
check "the disks appear" wait_until 20 test -b /dev/sdh
settle

# ---- existing devices ----

start_drive all
h=$(host 0) g=$(host 1)
send_line targets
expect_line "the first scsi_debug target is listed" "^target $h:0:0 scsi_debug $h:0:0\$" 5
expect_line "the second scsi_debug target is listed" "^target $g:0:0 scsi_debug $g:0:0\$" 5
send_line "find $h:0:0 1"
expect_line "a disk is found by target address and LUN" "^found $h:0:0:1 sd[a-h] [0-9]+:[0-9]+ 16384 running\$" 5
send_line "luns $h:0:0"
expect_line "the target has four LUNs" '^has 4 luns' 5

# ---- commands ----

debug=/sys/bus/pseudo/drivers/scsi_debug

send_line "execute $h:0:0 inquiry 1 $inquiry 36 5000"
expect_line "INQUIRY succeeds" '^done inquiry completed 00 36 .* data 0000' 5
send_line "execute $h:0:0 page83 1 $vpd83 255 5000"
expect_line "INQUIRY returns VPD page 83h" '^done page83 completed 00 [0-9]+ .* data 0083' 5
send_line "execute $h:0:0 bad 1 ff0000000000 0 5000"
expect_line "an unknown command returns sense data" '^done bad completed 02 0 sense 05/20/00' 5
send_line "execute $h:0:0 write 1 $write_block -512 5000"
expect_line "a write transfers its data" '^done write completed 00 512' 5
send_line "execute $h:0:0 read 1 $read_block 512 5000"
expect_line "a read returns the written data" '^done read completed 00 512 .* data a5a5a5a5' 5
send_line "execute $h:0:0 luns 0 $report_luns 255 5000"
expect_line "REPORT LUNS succeeds" '^done luns completed 00 40 .* data 00000020' 5
holds() { # LUN: true if its sg node is open
	local node=("$(device "$h:0:0:$1")"/scsi_generic/sg*)
	find "/proc/$drive_pid/fd" -lname "/dev/${node##*/}" | grep -q .
}
check "no sg descriptor stays open after a command" wait_until 1 eval '! holds 1'
echo 0 >$debug/delay
send_line "execute $h:0:0 check 3 $ready 0 5000"
expect_line "TEST UNIT READY succeeds" '^done check completed 00' 5
echo 1 >$debug/delay
check "no sg descriptor stays open after a path check" wait_until 1 eval '! holds 3'
send_line "execute $h:0:0 none 9 $inquiry 36 5000"
expect_line "a command to a nonexistent LUN is not sent" '^done none not-sent' 5
send_line "execute 77:0:0 none 0 $inquiry 36 5000"
expect_line "a command to a nonexistent SCSI host is not sent" '^done none not-sent' 5
send_line "run $h:0:0 4 5000 32"
expect_line "5000 commands succeed" "^ran $h:0:0 5000 good 5000 " 60
ms=${last_line#*in } ms=${ms%% *}
at_least "command rate, with a margin for a busy host (per second)" $((5000 * 1000 / ms)) 300
echo "commands: $((5000 * 1000 / ms)) per second"

# ---- unit attentions ----

send_line "execute $h:0:0 ready 1 $ready 0 5000"
await_line '^done ready completed 00' 5
echo 1 >$debug/virtual_gb
send_line "execute $h:0:0 ready 1 $ready 0 5000"
expect_line "unit attention: the command returns its sense data" '^done ready completed 02 0 sense 06/2a/09' 5
expect_line "the unit attention uevent is reported" '^attention sd[a-h] 2a/09$' 5
send_line "rescan $h:0:0 1"
expect_line "rescan: the new size is reported" "^changed $h:0:0:1 .* 2097152 running\$" 10
send_line "timeouts $h:0:0 7 21"
check "timeouts: the disk timeout is set" wait_until 5 grep -qx 7 "$(device "$h:0:0:1")/timeout"
check "timeouts: eh_deadline of the SCSI host is set" wait_until 5 grep -qx 21 "/sys/class/scsi_host/host$h/eh_deadline"
send_line "depth $h:0:0 1"
check "queue_depth is set to 1" wait_until 5 grep -qx 1 "$(device "$h:0:0:1")/queue_depth"
send_line "depth $h:0:0 5000"
check "a queue depth above the host's limit still raises queue_depth" wait_until 5 grep -qvx 1 "$(device "$h:0:0:1")/queue_depth"

# ---- command timeout ----

send_line "execute $h:0:0 ready 2 $ready 0 5000"
await_line '^done ready' 5
# The responses arrive while the process is stopped, and their timeouts expire before it continues.
echo 0 >$debug/delay
echo 900000000 >$debug/ndelay
for lun in 0 1 2 3; do
	send_line "execute $h:0:0 stalled$lun $lun $read_block 512 2000"
done
is_outstanding() { [ "$(cat "$(device "$h:0:0:3")/device_busy")" = 1 ]; }
check "the reads are outstanding" wait_until 5 is_outstanding
kill -STOP "$drive_pid"
nap 3
kill -CONT "$drive_pid"
for lun in 0 1 2 3; do
	await_line "^done stalled$lun " 5
	check "a delay of the event loop causes no timeout" grep -q ' completed ' <<<"$last_line"
done
echo 0 >$debug/ndelay
echo 1 >$debug/delay
echo 1 >$debug/every_nth
echo 4 >$debug/opts
send_line "execute $h:0:0 silent 2 $inquiry 36 1000"
expect_line "a command without a response times out" '^done silent timeout' 5
ms=${last_line#* ms } ms=${ms%% *}
at_least "no response: the command does not time out early (ms)" "$ms" 990
at_most "no response: the command times out before the disk timeout of at least 7 s (ms)" "$ms" 6000
echo 0 >$debug/opts
echo 0 >$debug/every_nth
inquiry_completes() { send_line "execute $h:0:0 after 2 $inquiry 36 1000" && await_line '^done after' 5 && [[ $last_line == *completed* ]]; }
check "the LUN responds again after the timeout" wait_until 20 inquiry_completes

# ---- offline ----

lines=()
echo offline >"$(device "$h:0:0:2")/state"
expect_line "an offline disk is reported" "^changed $h:0:0:2 .* offline\$" 5
send_line "execute $h:0:0 offline 2 $inquiry 36 5000"
expect_line "no command is sent to an offline disk" '^done offline not-sent' 2
send_line "revive $h:0:0"
expect_line "an offline disk is set to running" "^changed $h:0:0:2 .* running\$" 5
lines=()
echo offline >"$(device "$g:0:0:3")/state"
echo "execute $g:0:0 offline 3 $inquiry 36 5000" >&"$drive_in"
expect_line "a command detects that a disk is offline" "^changed $g:0:0:3 .* offline\$" 5
send_line "revive $g:0:0"
expect_line "the second offline disk is set to running" "^changed $g:0:0:3 .* running\$" 5

# ---- adding and removing devices ----

echo 6 >$debug/max_luns
send_line "execute $h:0:0 scan 5 $inquiry 36 5000"
expect_line "a command to a LUN without a device triggers a scan" '^done scan completed 00 36' 10
expect_line "the new disk is reported" "^changed $h:0:0:5 sd[a-z] [0-9]+:[0-9]+ 2097152 running\$" 10
check "no other LUN is scanned" test ! -e "/sys/class/scsi_device/$h:0:0:4"
equals "the new disk gets the configured timeout" "$(cat "$(device "$h:0:0:5")/timeout")" 7
send_line "forget $h:0:0 5"
expect_line "a disk is deleted on request" "^removed $h:0:0:5 sd" 10
check "the SCSI device is removed from sysfs" wait_until 5 test ! -e "/sys/class/scsi_device/$h:0:0:5"
send_line "find $h:0:0 5"
expect_line "the deleted disk is removed from the table" '^found none' 5
send_line "inquiry-then-forget $h:0:0 late 5"
expect_line "deleted during its scan: the command completes" '^done late ' 60
check "deleted during its scan: no device remains" wait_until 10 test ! -e "/sys/class/scsi_device/$h:0:0:5"
send_line "forget-then-inquiry $h:0:0 fresh 1"
expect_line "command right after deletion: the old device is removed" "^removed $h:0:0:1 sd" 10
expect_line "command right after deletion: the command succeeds" '^done fresh completed 00 36' 10
expect_line "command right after deletion: the new device is reported" "^changed $h:0:0:1 sd" 10
lines=()
echo 1 >"$(device "$g:0:0:3")/delete"
expect_line "deleted through sysfs: the removal is reported" "^removed $g:0:0:3 sd" 10
expect_line "deleted through sysfs: a LUN list change is reported" "^luns $g:0:0" 10
lines=()
echo "0 0 3" >"/sys/class/scsi_host/host$g/scan"
expect_line "a disk scanned through sysfs is reported" "^changed $g:0:0:3 sd" 10
expect_line "a scan through sysfs is reported as a LUN list change" "^luns $g:0:0" 10

# ---- claim markers ----

disk=$(echo "$(device "$g:0:0:2")"/block/*)
disk=${disk##*/}
path_of() { udevadm info --query=property --property=DM_MULTIPATH_DEVICE_PATH --value "/dev/$1"; }
send_line "claim $g:0:0 yes"
check "claimed: the claim marker is created" wait_until 5 test -e "/run/pathd/claimed/target$g:0:0"
check "claimed: udev marks the disk as a multipath path" wait_until 20 eval "[ \"\$(path_of $disk)\" = 1 ]"
send_line "claim $g:0:0 no"
check "released: udev no longer marks the disk" wait_until 20 eval "[ \"\$(path_of $disk)\" = '' ]"
check "released: the claim marker is removed" test ! -e "/run/pathd/claimed/target$g:0:0"
send_line "claim-lun $g:0:0 2 yes"
check "one disk claimed: udev marks it as a multipath path" wait_until 20 eval "[ \"\$(path_of $disk)\" = 1 ]"
other=$(echo "$(device "$g:0:0:1")"/block/*)
udevadm trigger --settle --action=change "/dev/${other##*/}"
equals "one disk claimed: udev marks no other disk" "$(path_of "${other##*/}")" ""
send_line "forget $g:0:0 2"
check "one disk claimed: the claim marker is removed with the disk" wait_until 10 test ! -e "/run/pathd/claimed/$g:0:0:2"
send_line "claim $g:0:0 yes"
check "the target is claimed again" wait_until 5 test -e "/run/pathd/claimed/target$g:0:0"
settle

# ---- scans that wait for each other ----

# A slow rescan delays the scans of one host for longer than the timeout of the commands that need them.
udevadm control --stop-exec-queue # its reads would prevent the end of the delay
echo 10 >$debug/max_luns
echo 0 >$debug/delay
echo 600000000 >$debug/ndelay
send_line "rescan $g:0:0 0"
send_line "execute $g:0:0 alone 4 $inquiry 36 500"
expect_line "a command times out while no scan makes progress" '^done alone not-sent' 5
send_line "execute $g:0:0 crowded 5 $inquiry 36 1500"
for lun in {6..9}; do
	echo "execute $h:0:0 other $lun $inquiry 36 5000" >&"$drive_in"
	nap 0.5
done
await_line '^done crowded ' 5
waited_ms=${last_line#* ms }
at_least "a command waits for its scan while other hosts create disks (ms)" "${waited_ms%% *}" 2500
check "the delay ends" wait_until 5 eval 'echo 0 >$debug/ndelay'
udevadm control --start-exec-queue
settle

# ---- removal of a SCSI host ----

lines=()
echo -1 >$debug/add_host
expect_line "removal of a SCSI host is reported as a LUN list change" "^luns $g:0:0" 20
check "the claim marker is removed with the SCSI host" wait_until 10 test ! -e "/run/pathd/claimed/target$g:0:0"
end_drive

# ---- fs.aio-max-nr is exhausted ----

for reads in 0 3; do
	echo $reads >/proc/sys/fs/aio-max-nr
	start_drive all
	send_line "execute $h:0:0 read 2 $read_block 512 5000"
	expect_line "fs.aio-max-nr = $reads: a read still succeeds" '^done read completed 00 512' 5
	end_drive
done
