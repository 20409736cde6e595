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
check "disks are there" wait_until 20 test -b /dev/sdb
settle
first=$(echo /sys/class/scsi_device/*:0:1:0)
first=${first##*/} first=${first%:0} second=${first%1}2

# ---- commands ----

mkdir -p /run/pathd
start_drive all
be_ready() { # PORT: clears its unit attentions
	for _ in 1 2 3; do
		ask "execute $1 attention 0 $ready 0 5000"
		hear '^done attention answered' 5
	done
}
be_ready "$first"
be_ready "$second"
spawn changes.log stdbuf -oL udevadm monitor --kernel --subsystem-match=block
check "udev's events are heard" wait_until 10 grep -q 'KERNEL - ' "$work/changes.log"

none=0000000000000000 key=00c1a5700000a001
register=5f000000000000001800 reserve=5f010500000000001800 clear=5f030000000000001800
read_keys=5e000000000000002000
ask "execute $first register 0 $register -24 5000 $none$key$none"
hears "REGISTER" '^done register answered 00 24' 5
ask "execute $first reserve 0 $reserve -24 5000 $key$none$none"
hears "RESERVE" '^done reserve answered 00 24' 5
ask "execute $second keys 0 $read_keys 32 5000"
hears "the key is there" "^done keys answered 00 .* data 0000000100000008$key" 5
ask "execute $second reserve 0 $reserve -24 5000 $key$none$none"
hears "a nexus without a key is refused" '^done reserve answered 18' 5
ask "execute $second write 0 $write_block -512 5000"
hears "and so is its write" '^done write answered 18' 5
ask "execute $first write 0 $write_block -512 5000"
hears "but not that of the holder" '^done write answered 00' 5
nap 0.3
equals "for udev nothing has changed" "$(grep -c ' change ' "$work/changes.log")" 0

# ---- resets ----

ask "reset $first unit 0 20000"
hears "a reset of the unit" '^done unit answered 00' 20
ask "execute $second ready 0 $ready 0 5000"
hears "the other nexus is told" '^done ready answered 02 0 sense 06/29/' 5
ask "reset $first unit 7 20000"
hears "a unit that is none" '^done unit not-sent' 5
be_ready "$first"
ask "execute $first clear 0 $clear -24 5000 $key$none$none"
hears "CLEAR" '^done clear answered 00' 5
be_ready "$second"
end_drive

# ---- a blocked map ----

. "$kernel_lib/maps.sh"
disks=($(ls -d "/sys/class/scsi_device/$first:0/device/block"/* "/sys/class/scsi_device/$second:0/device/block"/*))
a=$(cat "${disks[0]}/dev") b=$(cat "${disks[1]}/dev")
base="publish 1 disk wwid1 $(cat "${disks[0]}/size") round-robin"
write() { dd if=/dev/zero of=/dev/mapper/disk bs=4k count=1 oflag=direct conv=nocreat 2>/dev/null; }
start_drive
ask release
ask "$base queue $a/0 $b/0"
check "a map is made" soon states_are disk "A A"
check "and written" soon write
ask "$base queue $a/0x $b/0x"
check "its paths fail" soon states_are disk "F F"
write &
queued=$!
nap 0.5
check "a write is queued" kill -0 $queued
ask "$base fail $a/0x $b/0x"
wait $queued
equals "blocked, it fails" $? 1
write
equals "so does the next" $? 1
ask "$base queue $a/0 $b/0"
check "unblocked, it is written again" soon write
end_drive
