#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs `pathctl check target --portal` with the host's initiator name, while iscsid and multipathd handle verified I/O.
. "$(dirname "$0")/../lib.sh" "$@"
needs iscsid multipathd fio jq
PEER=debian traffic_iops=10

trial() { ctl check target --portal 10.0.1.2 --portal 10.0.2.2 --report "$work/report.json" "$@"; }
results() { jq -r '[.checks[] | select(.name | test("failover|fencing")) | .result] | join(" ")' "$work/report.json"; }
is_ready() { map=$(dmsetup info -c --noheadings -o name -u "mpath-$(lio_wwid "$1")") && has_active "$map" 2 && [ -b "/dev/mapper/$map" ]; } # DISK
host_state() { dmsetup table; path_failures "$map"; kernel_sessions; session_states; ls -d /etc/pathd/* /run/pathd /var/lib/pathd/* /tmp/pathd-check.* 2>/dev/null; }

network 2
start_udev
lio_disk a1 64 && lio_disk b2 16
lio_target "$iqn" 2 a1 b2
start_initiator
check "iscsid logs in" log_in 2
check "multipathd creates the map of the scratch LUN" wait_until 20 is_ready b2 || exit
scratch=/dev/mapper/$map
check "multipathd creates the map for the I/O" wait_until 20 is_ready a1 || exit
settle
before=$(host_state)
start_traffic 900 || exit

check "the check succeeds with its own name" trial
equals "it has not used the host's name" "$(grep -c example:host "$work/report.json")" 0
refused "the host's name gives a warning" "warning: .* may drop the session" 0 trial --initiator host --scratch-lun 1
equals "it has used the host's name" "$(jq -r .initiator "$work/report.json")" iqn.2026-01.org.example:host
equals "failover and fencing are tested on an idle LUN" "$(results)" "passed preempt"
intact check "the test data is removed" cmp -n $((8 << 20)) /tmp/b2.img /dev/zero

refused "a LUN whose map is open is no scratch LUN" "dm-[0-9]+ is open in process" 1 trial --scratch-lun 1 3<"$scratch"
echo "0 8 linear $scratch 0" | dmsetup create holder
refused "a LUN whose map has a holder is no scratch LUN" "is used by .*holder" 1 trial --scratch-lun 1
dmsetup remove --retry holder
check "the I/O continues" io_completes
equals "the sessions, maps and files of the host are unchanged" "$(host_state)" "$before"
equals "no connection of iscsid has failed" "$(dmesg | grep -c 'detected conn error')" 0
stop_traffic "no I/O error, and all data is verified"

check "multipathd removes the map" wait_until 5 multipath -f "${scratch##*/}"
exec 3<"/dev/disk/by-path/ip-10.0.1.2:3260-iscsi-$iqn-lun-1"
refused "a LUN whose disk is open is no scratch LUN" "sd[a-z] is open .*in process" 1 trial --scratch-lun 1
