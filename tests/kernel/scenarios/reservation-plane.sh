#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests what persistent reservations need from the kernel data plane: PERSISTENT RESERVE OUT and LUN resets
# through sg, and maps that fail I/O that was already queued. Uses LIO without a network.
. "$(dirname "$0")/../lib.sh" "$@"
. "$(dirname "$0")/../disks-lib.sh"

# Two tcm_loop portal groups give two I_T nexuses to one LUN, at HOST:0:1 and HOST:0:2.
lio_disk one 64
load_modules sd_mod sg tcm_loop dm-multipath dm-round-robin
start_udev
for k in 1 2; do
	tpg=$lio/loopback/naa.6001405000000001/tpgt_$k
	mkdir -p "$tpg"
	echo "naa.600140500000001$k" >"$tpg/nexus"
	mkdir "$tpg/lun/lun_0"
	ln -s "$lio/core/fileio_0/one" "$tpg/lun/lun_0/one"
done
check "the disks appear" wait_until 20 test -b /dev/sdb
settle
first=$(echo /sys/class/scsi_device/*:0:1:0)
first=${first##*/} first=${first%:0} second=${first%1}2

# ---- commands ----

mkdir -p /run/pathd
start_drive all
clear_attentions() { # PORT: clears its unit attentions
	for _ in 1 2 3; do
		send_line "execute $1 attention 0 $ready 0 5000"
		await_line '^done attention completed' 5
	done
}
clear_attentions "$first"
clear_attentions "$second"
spawn changes.log stdbuf -oL udevadm monitor --kernel --subsystem-match=block
check "udevadm monitor starts" wait_until 10 grep -q 'KERNEL - ' "$work/changes.log"

none=0000000000000000 key=00c1a5700000a001
register=5f000000000000001800 reserve=5f010500000000001800 clear=5f030000000000001800
read_keys=5e000000000000002000
send_line "execute $first register 0 $register -24 5000 $none$key$none"
expect_line "REGISTER succeeds" '^done register completed 00 24' 5
send_line "execute $first reserve 0 $reserve -24 5000 $key$none$none"
expect_line "RESERVE succeeds" '^done reserve completed 00 24' 5
send_line "execute $second keys 0 $read_keys 32 5000"
expect_line "READ KEYS returns the registered key" "^done keys completed 00 .* data 0000000100000008$key" 5
send_line "execute $second reserve 0 $reserve -24 5000 $key$none$none"
expect_line "RESERVE from an unregistered nexus returns RESERVATION CONFLICT" '^done reserve completed 18' 5
send_line "execute $second write 0 $write_block -512 5000"
expect_line "a write from an unregistered nexus returns RESERVATION CONFLICT" '^done write completed 18' 5
send_line "execute $first write 0 $write_block -512 5000"
expect_line "a write from the reservation holder succeeds" '^done write completed 00' 5
nap 0.3
equals "the commands cause no change uevent" "$(grep -c ' change ' "$work/changes.log")" 0

# ---- resets ----

send_line "reset $first lun 0 20000"
expect_line "a LUN reset succeeds" '^done lun completed 00' 20
send_line "execute $second ready 0 $ready 0 5000"
expect_line "the other nexus receives a unit attention" '^done ready completed 02 0 sense 06/29/' 5
send_line "reset $first lun 7 20000"
expect_line "a reset of a nonexistent LUN is not sent" '^done lun not-sent' 5
clear_attentions "$first"
send_line "execute $first clear 0 $clear -24 5000 $key$none$none"
expect_line "CLEAR succeeds" '^done clear completed 00' 5
clear_attentions "$second"
end_drive

# ---- a blocked map ----

. "$kernel_lib/maps.sh"
disks=($(ls -d "/sys/class/scsi_device/$first:0/device/block"/* "/sys/class/scsi_device/$second:0/device/block"/*))
a=$(cat "${disks[0]}/dev") b=$(cat "${disks[1]}/dev")
base="publish 1 disk wwid1 $(cat "${disks[0]}/size") round-robin"
write() { dd if=/dev/zero of=/dev/mapper/disk bs=4k count=1 oflag=direct conv=nocreat 2>/dev/null; }
start_drive
send_line release
send_line "$base queue $a/0 $b/0"
check "a map is created" eventually states_are disk "A A"
check "a write to the map succeeds" eventually write
send_line "$base queue $a/0x $b/0x"
check "both paths are failed" eventually states_are disk "F F"
write &
queued=$!
nap 0.5
check "a write is queued" kill -0 $queued
send_line "$base fail $a/0x $b/0x"
wait $queued
equals "blocking the map fails the queued write" $? 1
write
equals "a new write to the blocked map fails" $? 1
send_line "$base queue $a/0 $b/0"
check "a write succeeds after the map is unblocked" eventually write
end_drive
