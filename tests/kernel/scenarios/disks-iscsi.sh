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
check "a session" iscsiadm -m node -L all
h=$(echo /sys/class/iscsi_host/host*)
h=${h##*host}
session=$(echo /sys/class/iscsi_session/session*)
session=${session##*/}
equals "nobody has scanned" "$(echo /sys/class/scsi_device/*)" '/sys/class/scsi_device/*'

# ---- LUNs ----

start_drive iscsi
ask "claim $h:0:0 yes"
check "the mark is the session's" wait_until 5 test -e "/run/pathd/claimed/$session"
ask "execute $h:0:0 three 3 $inquiry 36 5000"
hears "a unit that has no device yet" '^done three answered 00 36' 20
hears "its disk is told" "^changed $h:0:0:3 sd[a-z] [0-9]+:[0-9]+ 65536 running\$" 20
disk=${heard#*:3 } disk=${disk%% *}
equals "no other was scanned" "$(echo /sys/class/scsi_device/*)" "/sys/class/scsi_device/$h:0:0:3"
settle
equals "for udev it is a path" "$(udevadm info --query=property --property=DM_MULTIPATH_DEVICE_PATH --value "/dev/$disk")" 1
equals "whose place has a name" "$(udevadm info --query=symlink "/dev/$disk" | grep -c by-path)" 1
ask "execute $h:0:0 none 2 $inquiry 36 5000"
hears "a LUN that is none" '^done none not-sent' 10
ask "find $h:0:0 3"
hears "what the kernel takes it for" '^identity 36001405' 5
ask "execute $h:0:0 luns 0 $report_luns 255 5000"
hears "REPORT LUNS where LUN 0 is none" '^done luns answered 00 24 .* data 0000001000000000(0001000000000000|0003000000000000){2}' 20
equals "which the unit that is there told" "$(echo /sys/class/scsi_device/*)" "/sys/class/scsi_device/$h:0:0:3"
ask "execute $h:0:0 one 1 $inquiry 36 5000"
hears "the other unit" '^done one answered 00 36' 20
ask "luns $h:0:0"
hears "and has two units" '^has 2 luns' 5

# ---- reads ----

reads() { awk '{ print $1 }' "/sys/block/$disk/stat"; }
settle
before=$(reads)
ask "execute $h:0:0 read 3 $read_block 512 5000"
hears "a read" '^done read answered 00 512 .* data 000000' 5
equals "went through the block device" "$(reads)" $((before + 1))
ask "execute $h:0:0 beyond 3 28000fffffff00000100 512 5000"
hears "a read beyond the end has its sense" '^done beyond answered 02 [0-9]+ sense 05/21/00' 5

# ---- unresponsive network ----

fault black on 1
ask "execute $h:0:0 read 3 $read_block 512 700"
hears "a read into silence" '^done read timeout' 5
ask "execute $h:0:0 silent 1 $inquiry 36 700"
hears "a command into silence" '^done silent (timeout|lost|not-sent)' 5
lines=()
hears "the session is away: seen" "^changed $h:0:0:[13] .* (blocked|offline)\$" 20
ask "execute $h:0:0 away 1 $inquiry 36 600000"
hears "the session is away: nothing is sent" '^done away not-sent' 2
lines=()
fault black off 1
hears "the session is back: seen" "^changed $h:0:0:[13] .* running\$" 60
answers() { ask "execute $h:0:0 back 3 $inquiry 36 2000" && hear '^done back' 5 && [[ $heard == *answered* ]]; }
check "the session is back: commands" wait_until 20 answers
proves() { ask "execute $h:0:0 read 3 $read_block 512 2000" && hear '^done read' 5 && [[ $heard == *answered* ]]; }
check "the session is back: reads" wait_until 20 proves

# ---- shutdown with a read in flight ----

echo 600 >"/sys/class/iscsi_session/$session/recovery_tmo" # the read hangs until the fault ends
fault black on 1
ask "execute $h:0:0 read 3 $read_block 512 600000"
ask "execute $h:0:0 late 1 $inquiry 36 600000"
check "a read is in flight" wait_until 5 grep -qE '^ *[1-9]' "/sys/block/$disk/inflight"
close_drive
check "closed while the read still hangs" grep -qE '^ *[1-9]' "/sys/block/$disk/inflight"
fault black off 1
reap_drive
wait_until 30 eval 'grep -q LOGGED_IN /sys/class/iscsi_session/*/state'

start_drive iscsi
check "the mark outlived it" test -e "/run/pathd/claimed/$session"
lines=()
check "logged out" iscsiadm -m node -U all
hears "its disks went" "^removed $h:0:0:[13] sd" 20
check "and its mark" wait_until 10 test ! -e "/run/pathd/claimed/$session"
end_drive
kill "$iscsid_pid"
