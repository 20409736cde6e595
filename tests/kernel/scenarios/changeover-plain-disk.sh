#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A program has a plain disk open without O_EXCL, as QEMU does. The disk must survive an import and a
# restart of pathd, and the revert, which would replace the disk, must wait until it is closed.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/services.sh"

network 1
start_udev
rm -f /etc/udev/rules.d/*{multipath,mpath,iscsi}*.rules # enable the udev rules of both initiators
udevadm control --reload
lio_disk one 32
lio_target "$iqn" 1 one
PEER=debian
start_initiator
check "iscsid logs in" log_in 1
check "a plain disk appears" wait_until 5 test -b /dev/sda || exit
settle
sleep 900 <>/dev/sda &
program=$!
writes() { dd if=/dev/zero of="/proc/$program/fd/0" bs=4k count=1 oflag=direct; }

check "import succeeds" ctl import || exit
check "the program can write after the import" writes
check "pathd restarts" systemctl restart pathd.service
refused "the revert is refused, and names the program" "sda .*process $program" 1 ctl import --revert
check "the program can write after the refusal" writes
equals "the login is still manual" "$(iscsiadm -m node -T "$iqn" | sed -n 's/^node.startup = //p')" manual
kill $program
wait $program
settle
check "the revert succeeds once the disk is closed" ctl import --revert
equals "the login is manual after the revert" "$(iscsiadm -m node -T "$iqn" | sed -n 's/^node.startup = //p')" manual
check "multipathd has no map to manage, and runs as before the import" runs multipathd
