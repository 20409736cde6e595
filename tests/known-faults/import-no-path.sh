#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: multipath.conf has `no_path_retry fail` and `fast_io_fail_tmo 15` in its defaults. The host
# has an ONTAP LUN and a FlashArray LUN (LIO with their product names). With multipathd, both survive
# an outage of 8 s: the session holds I/O for fast_io_fail_tmo, and the built-in entry for ONTAP
# overrides the defaults, so that map queues without limit. The administrator runs `pathctl import`.
# Right result: the import changes nothing. The ONTAP map queues, and writes survive the same outage.
. "$(dirname "$0")/lib/guest.sh"
fails_today pathd-ontap-queues=0
# A write fails if it is submitted after pathd has detected the outage.
fails_sometimes pathd-ontap-write=1 pathd-flasharray-write=1
. "$PATHD_SOURCE/tests/kernel/services.sh"

array_disk() { # NAME VENDOR PRODUCT
	lio_disk "$1" 32
	echo "$2" >"$lio/core/fileio_0/$1/wwn/vendor_id"
	echo "$3" >"$lio/core/fileio_0/$1/wwn/product_id"
}
wwid() { /lib/udev/scsi_id -g -u "/dev/disk/by-path/ip-10.0.1.2:3260-iscsi-$iqn-lun-$1"; }
write_block() { dd if=/dev/zero of="/dev/mapper/$1" bs=4k count=1 oflag=direct conv=nocreat status=none; }
check_outage() { # DAEMON
	local ontap_pid pure_pid k
	setup wait_until 5 has_active "$ontap" 2
	setup wait_until 5 has_active "$pure" 2
	settle
	expect "$1-ontap-queues" "$(dmsetup table "$ontap" | grep -c queue_if_no_path)" 1
	for k in 1 2; do fault refuse on $k; done
	write_block "$ontap" &
	ontap_pid=$!
	write_block "$pure" &
	pure_pid=$!
	nap 8
	for k in 1 2; do fault refuse off $k; done
	expect_success "$1-ontap-write" wait $ontap_pid
	expect_success "$1-flasharray-write" wait $pure_pid
}

network 2
start_udev
rm -f /etc/udev/rules.d/*{multipath,mpath,iscsi}*.rules
udevadm control --reload
array_disk a1 NETAPP 'LUN C-Mode'
array_disk b2 PURE FlashArray
lio_target "$iqn" 2 a1 b2
PEER=debian
setup start_iscsid
setup start_multipathd - <<<$'defaults {\nfind_multipaths yes\nno_path_retry fail\nfast_io_fail_tmo 15\n}'
setup log_in 2
for lun in 0 1; do setup wait_until 5 wwid $lun; done
ontap=$(wwid 0) pure=$(wwid 1)
check_outage multipathd
setup wait_until 5 eval '[ "$(session_states)" = "LOGGED_IN LOGGED_IN" ]'
setup ctl import
setup wait_until 3 eval '[ "$(ctl map list --json | jq "[.maps[].paths_usable] | add")" = 4 ]'
nap 2
check_outage pathd
finish
