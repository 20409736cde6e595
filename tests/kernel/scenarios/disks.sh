#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the kernel data plane's SCSI disk layer with scsi_debug: the device table and events, commands
# through sg, scans of single LUNs, deletion, device states and claims.
. "$(dirname "$0")/../lib.sh" "$@"

. "$(dirname "$0")/../disks-lib.sh"

start_udev
mkdir -p /run/pathd
scsi_debug dev_size_mb=8 max_luns=4 sector_size=512 add_host=2 vpd_use_hostno=0 no_uld=0
check "disks are there" wait_until 20 test -b /dev/sdh
settle

# ---- existing devices ----

start_drive all
h=$(host 0) g=$(host 1)
ask targets
hears "a port of scsi_debug" "^target $h:0:0 scsi_debug $h:0:0\$" 5
hears "and another" "^target $g:0:0 scsi_debug $g:0:0\$" 5
ask "find $h:0:0 1"
hears "a disk is found by address and number" "^found $h:0:0:1 sd[a-h] [0-9]+:[0-9]+ 16384 running\$" 5
ask "luns $h:0:0"
hears "its port has four" '^has 4 luns' 5

# ---- commands ----

debug=/sys/bus/pseudo/drivers/scsi_debug

ask "execute $h:0:0 inquiry 1 $inquiry 36 5000"
hears "INQUIRY" '^done inquiry answered 00 36 .* data 0000' 5
ask "execute $h:0:0 page83 1 $vpd83 255 5000"
hears "VPD page 83h" '^done page83 answered 00 [0-9]+ .* data 0083' 5
ask "execute $h:0:0 bad 1 ff0000000000 0 5000"
hears "sense of an unknown command" '^done bad answered 02 0 sense 05/20/00' 5
ask "execute $h:0:0 write 1 $write_block -512 5000"
hears "data out" '^done write answered 00 512' 5
ask "execute $h:0:0 read 1 $read_block 512 5000"
hears "and in" '^done read answered 00 512 .* data a5a5a5a5' 5
ask "execute $h:0:0 luns 0 $report_luns 255 5000"
hears "REPORT LUNS" '^done luns answered 00 40 .* data 00000020' 5
holds() { # LUN: true if its sg node is open
	local node=("$(device "$h:0:0:$1")"/scsi_generic/sg*)
	find "/proc/$drive_pid/fd" -lname "/dev/${node##*/}" | grep -q .
}
check "a descriptor stays open for the next command" holds 1
echo 0 >$debug/delay
ask "execute $h:0:0 check 3 $ready 0 5000"
hears "TEST UNIT READY" '^done check answered 00' 5
echo 1 >$debug/delay
check "none does after the check of a path" eval '! holds 3'
ask "execute $h:0:0 none 9 $inquiry 36 5000"
hears "a LUN that is none" '^done none not-sent' 5
ask "execute 77:0:0 none 0 $inquiry 36 5000"
hears "a host that is none" '^done none not-sent' 5
ask "run $h:0:0 4 5000 32"
hears "5000 commands" "^ran $h:0:0 5000 good 5000 " 60
ms=${heard#*in } ms=${ms%% *}
at_least "hundreds each second, on a busy machine" $((5000 * 1000 / ms)) 300
echo "commands: $((5000 * 1000 / ms)) each second"

# ---- unit attentions ----

ask "execute $h:0:0 ready 1 $ready 0 5000"
hear '^done ready answered 00' 5
echo 1 >$debug/virtual_gb
ask "execute $h:0:0 ready 1 $ready 0 5000"
hears "a unit attention: its sense" '^done ready answered 02 0 sense 06/2a/09' 5
hears "and its event" '^attention sd[a-h] 2a/09$' 5
ask "rescan $h:0:0 1"
hears "rescanned: the size" "^changed $h:0:0:1 .* 2097152 running\$" 10
ask "timeouts $h:0:0 7 21"
check "time limits: of disks" wait_until 5 grep -qx 7 "$(device "$h:0:0:1")/timeout"
check "time limits: of the host" wait_until 5 grep -qx 21 "/sys/class/scsi_host/host$h/eh_deadline"
ask "depth $h:0:0 1"
check "one command at a time" wait_until 5 grep -qx 1 "$(device "$h:0:0:1")/queue_depth"
ask "depth $h:0:0 5000"
check "as many as the host takes" wait_until 5 grep -qvx 1 "$(device "$h:0:0:1")/queue_depth"

# ---- command timeout ----

ask "execute $h:0:0 ready 2 $ready 0 5000"
hear '^done ready' 5
echo 1 >$debug/every_nth
echo 4 >$debug/opts
ask "execute $h:0:0 silent 2 $inquiry 36 1000"
hears "no answer" '^done silent timeout' 5
ms=${heard#* ms } ms=${ms%% *}
at_least "no answer: not before its time" "$ms" 990
at_most "no response: the command times out before the disk timeout of at least 7 s (ms)" "$ms" 6000
echo 0 >$debug/opts
echo 0 >$debug/every_nth
again() { ask "execute $h:0:0 after 2 $inquiry 36 1000" && hear '^done after' 5 && [[ $heard == *answered* ]]; }
check "the unit answers again" wait_until 20 again

# ---- offline ----

lines=()
echo offline >"$(device "$h:0:0:2")/state"
hears "offline is seen" "^changed $h:0:0:2 .* offline\$" 5
ask "execute $h:0:0 offline 2 $inquiry 36 5000"
hears "and nothing is sent there" '^done offline not-sent' 2
ask "revive $h:0:0"
hears "revived" "^changed $h:0:0:2 .* running\$" 5
lines=()
echo offline >"$(device "$g:0:0:3")/state"
echo "execute $g:0:0 offline 3 $inquiry 36 5000" >&"$drive_in"
hears "offline is seen by a command" "^changed $g:0:0:3 .* offline\$" 5
ask "revive $g:0:0"
hears "revived, too" "^changed $g:0:0:3 .* running\$" 5

# ---- adding and removing devices ----

echo 6 >$debug/max_luns
ask "execute $h:0:0 scan 5 $inquiry 36 5000"
hears "a LUN without a device is scanned for" '^done scan answered 00 36' 10
hears "its disk is told" "^changed $h:0:0:5 sd[a-z] [0-9]+:[0-9]+ 2097152 running\$" 10
check "alone" test ! -e "/sys/class/scsi_device/$h:0:0:4"
equals "the new disk has the time limits, too" "$(cat "$(device "$h:0:0:5")/timeout")" 7
ask "forget $h:0:0 5"
hears "forgotten" "^removed $h:0:0:5 sd" 10
check "its device is gone" wait_until 5 test ! -e "/sys/class/scsi_device/$h:0:0:5"
ask "find $h:0:0 5"
hears "and nothing is known of it" '^found none' 5
ask "ask-and-forget $h:0:0 late 5"
hears "forgotten while it is scanned for: the scan ends" '^done late ' 60
check "forgotten while it is scanned for: no device stays" wait_until 10 test ! -e "/sys/class/scsi_device/$h:0:0:5"
ask "forget-and-ask $h:0:0 fresh 1"
hears "another device at once: the old one ends" "^removed $h:0:0:1 sd" 10
hears "another device at once: asked" '^done fresh answered 00 36' 10
hears "another device at once: told" "^changed $h:0:0:1 sd" 10
lines=()
echo 1 >"$(device "$g:0:0:3")/delete"
hears "deleted by somebody: removed" "^removed $g:0:0:3 sd" 10
hears "deleted by somebody: the set of LUNs" "^luns $g:0:0" 10
lines=()
echo "0 0 3" >"/sys/class/scsi_host/host$g/scan"
hears "scanned by somebody" "^changed $g:0:0:3 sd" 10
hears "which changes the set of LUNs" "^luns $g:0:0" 10

# ---- claim markers ----

disk=$(echo "$(device "$g:0:0:2")"/block/*)
disk=${disk##*/}
path_of() { udevadm info --query=property --property=DM_MULTIPATH_DEVICE_PATH --value "/dev/$1"; }
ask "claim $g:0:0 yes"
check "claimed: marked" wait_until 5 test -e "/run/pathd/claimed/target$g:0:0"
check "claimed: udev knows" wait_until 20 eval "[ \"\$(path_of $disk)\" = 1 ]"
ask "claim $g:0:0 no"
check "given up: udev knows" wait_until 20 eval "[ \"\$(path_of $disk)\" = '' ]"
check "given up: no mark" test ! -e "/run/pathd/claimed/target$g:0:0"
ask "claim-unit $g:0:0 2 yes"
check "one disk claimed: udev knows" wait_until 20 eval "[ \"\$(path_of $disk)\" = 1 ]"
other=$(echo "$(device "$g:0:0:1")"/block/*)
udevadm trigger --settle --action=change "/dev/${other##*/}"
equals "one disk claimed: no other" "$(path_of "${other##*/}")" ""
ask "forget $g:0:0 2"
check "one disk claimed: until it goes" wait_until 10 test ! -e "/run/pathd/claimed/$g:0:0:2"
ask "claim $g:0:0 yes"
check "claimed again" wait_until 5 test -e "/run/pathd/claimed/target$g:0:0"
settle

# ---- removal of a SCSI host ----

lines=()
echo -1 >$debug/add_host
hears "its port has no disks any more" "^luns $g:0:0" 20
check "its mark ends with it" wait_until 10 test ! -e "/run/pathd/claimed/target$g:0:0"
end_drive

# ---- fs.aio-max-nr is exhausted ----

for reads in 0 3; do
	echo $reads >/proc/sys/fs/aio-max-nr
	start_drive all
	ask "execute $h:0:0 read 2 $read_block 512 5000"
	hears "fs.aio-max-nr = $reads: a disk is read all the same" '^done read answered 00 512' 5
	end_drive
done
