#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the kernel data plane's SCSI disk layer on an iSCSI session managed by iscsid: scans of single LUNs,
# a missing LUN 0, claim markers for udev, reads through the block device, and an unresponsive network.
. "$(dirname "$0")/../lib.sh" "$@"
. "$(dirname "$0")/../disks-lib.sh"
needs iscsid iscsiadm

network 1
lio_disk one 64
lio_disk two 32
lio_target "$iqn" 1
lio_lun 1 1 one
lio_lun 1 3 two
PEER=A start_iscsid
start_udev
iscsiadm -m discovery -t st -p 10.0.1.2 >/dev/null
iscsiadm -m node -o update -n node.session.scan -v manual
check "iscsid logs in" iscsiadm -m node -L all
h=$(echo /sys/class/iscsi_host/host*)
h=${h##*host}
session=$(echo /sys/class/iscsi_session/session*)
session=${session##*/}
equals "no LUN is scanned at login" "$(echo /sys/class/scsi_device/*)" '/sys/class/scsi_device/*'

# ---- LUNs ----

start_drive iscsi
send_line "claim $h:0:0 yes"
check "the claim marker is named after the session" wait_until 5 test -e "/run/pathd/claimed/$session"
send_line "execute $h:0:0 three 3 $inquiry 36 5000"
expect_line "a command succeeds on a LUN that has no SCSI device yet" '^done three completed 00 36' 20
expect_line "the new disk is reported" "^changed $h:0:0:3 sd[a-z] [0-9]+:[0-9]+ 65536 running\$" 20
disk=${last_line#*:3 } disk=${disk%% *}
equals "no other LUN is scanned" "$(echo /sys/class/scsi_device/*)" "/sys/class/scsi_device/$h:0:0:3"
settle
equals "udev marks the disk as a multipath path" "$(udevadm info --query=property --property=DM_MULTIPATH_DEVICE_PATH --value "/dev/$disk")" 1
equals "the disk has a by-path link" "$(udevadm info --query=symlink "/dev/$disk" | grep -c by-path)" 1
send_line "execute $h:0:0 none 2 $inquiry 36 5000"
expect_line "a command to a nonexistent LUN is not sent" '^done none not-sent' 10
send_line "find $h:0:0 3"
expect_line "the WWID from the kernel is reported" '^identity 36001405' 5
send_line "execute $h:0:0 luns 0 $report_luns 255 5000"
expect_line "REPORT LUNS succeeds without LUN 0" '^done luns completed 00 24 .* data 0000001000000000(0001000000000000|0003000000000000){2}' 20
equals "REPORT LUNS uses the existing device and creates no other" "$(echo /sys/class/scsi_device/*)" "/sys/class/scsi_device/$h:0:0:3"
send_line "execute $h:0:0 one 1 $inquiry 36 5000"
expect_line "a command to the second LUN succeeds" '^done one completed 00 36' 20
send_line "luns $h:0:0"
expect_line "the target has two LUNs" '^has 2 luns' 5

# ---- reads ----

reads() { awk '{ print $1 }' "/sys/block/$disk/stat"; }
settle
before=$(reads)
send_line "execute $h:0:0 read 3 $read_block 512 5000"
expect_line "a read succeeds" '^done read completed 00 512 .* data 000000' 5
equals "the read uses the block device" "$(reads)" $((before + 1))
send_line "execute $h:0:0 beyond 3 28000fffffff00000100 512 5000"
expect_line "a read beyond the last block returns sense data" '^done beyond completed 02 [0-9]+ sense 05/21/00' 5

# ---- unresponsive network ----

fault black on 1
send_line "execute $h:0:0 read 3 $read_block 512 700"
expect_line "a read times out if the network is unresponsive" '^done read timeout' 5
send_line "execute $h:0:0 silent 1 $inquiry 36 700"
expect_line "an INQUIRY fails if the network is unresponsive" '^done silent (timeout|lost|not-sent)' 5
lines=()
expect_line "session down: the disks are reported blocked or offline" "^changed $h:0:0:[13] .* (blocked|offline)\$" 20
send_line "execute $h:0:0 away 1 $inquiry 36 600000"
expect_line "session down: no command is sent" '^done away not-sent' 2
lines=()
fault black off 1
expect_line "session recovered: the disks are reported running" "^changed $h:0:0:[13] .* running\$" 60
inquiry_completes() { send_line "execute $h:0:0 back 3 $inquiry 36 2000" && await_line '^done back' 5 && [[ $last_line == *completed* ]]; }
check "session recovered: commands succeed" wait_until 20 inquiry_completes
read_completes() { send_line "execute $h:0:0 read 3 $read_block 512 2000" && await_line '^done read' 5 && [[ $last_line == *completed* ]]; }
check "session recovered: reads succeed" wait_until 20 read_completes

# ---- shutdown with a read in flight ----

echo 600 >"/sys/class/iscsi_session/$session/recovery_tmo" # the read hangs until the fault ends
fault black on 1
send_line "execute $h:0:0 read 3 $read_block 512 600000"
send_line "execute $h:0:0 late 1 $inquiry 36 600000"
check "a read is in flight" wait_until 5 grep -qE '^ *[1-9]' "/sys/block/$disk/inflight"
close_drive
check "shutdown completes while the read still hangs" grep -qE '^ *[1-9]' "/sys/block/$disk/inflight"
fault black off 1
reap_drive
wait_until 30 eval 'grep -q LOGGED_IN /sys/class/iscsi_session/*/state'

start_drive iscsi
check "the claim marker survives a restart" test -e "/run/pathd/claimed/$session"
lines=()
check "iscsid logs out" iscsiadm -m node -U all
expect_line "the disks are reported removed" "^removed $h:0:0:[13] sd" 20
check "the claim marker is removed with the session" wait_until 10 test ! -e "/run/pathd/claimed/$session"
end_drive
kill "$iscsid_pid"
