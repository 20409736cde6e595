#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# With default settings, a plain disk harms neither itself nor the map that shares its session.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs mkfs.ext4

write() { echo "$2" | dd of="$1" bs=4k conv=sync,notrunc,fsync oflag=direct status=none; } # FILE TEXT
first_line() { dd if="$1" bs=4k count=1 status=none | tr -d '\0' | head -n 1; }            # FILE
recover() { wait_until 60 has_active "$map" 1 && nap 700; } # until pathd has forgotten the writes and the failures
# Writes to the plain disk and to the map in an outage of this length.
write_in_outage() { # FAULT SECONDS
	local plain_writer map_writer
	fault "$1" on 1
	sg_turs "/dev/$plain" >&2 &
	nap 0.5
	write "/dev/$plain" "$1" &
	plain_writer=$!
	write "/dev/mapper/$map" "$1" &
	map_writer=$!
	nap "$2"
	fault "$1" off 1
	wait $plain_writer && wait $map_writer
}

network 1
start_udev
load_modules ext4
lio_disk a0 32
lio_disk b1 16
lio_disk c2 16
echo "other data" | dd of=/tmp/c2.img conv=notrunc status=none
lio_target "$iqn" 1 a0 b1
start_pathd - <<<"[map $(lio_wwid a0)]"$'\nuse = no'
check "login succeeds" log_in 1
check "the other LUN gets a map" wait_map 1 20 || exit
settle
plain=$(ctl path list --json | jq -r '.paths[] | select(.lun == 0) | .device')

# A virtual machine has the disk open without O_EXCL, and has not written for a long time.
exec {guest}<>"/dev/$plain"
nap 30
check "a disk without a visible user survives a refusal of 2 s" write_in_outage refuse 1.5
recover
check "it survives a silence of 12 s" write_in_outage black 11.5
recover
exec {guest}<&-

mkdir "$work/plain"
check "the plain disk is mounted" eval \
	'mkfs.ext4 -qF -E lazy_itable_init=0 "/dev/$plain" && mount "/dev/$plain" "$work/plain"' || exit
nap 15
fault black on 1
write "/dev/mapper/$map" "data of the map" &
map_writer=$!
write "$work/plain/file" data &
plain_writer=$!
nap 1
fault disabled on 1
check "the target gives the map's LUN number to another volume" eval 'lio_no_lun 1 1 && lio_lun 1 1 c2'
nap 20
fault disabled off 1
fault black off 1
check "the write to the plain disk succeeds" wait $plain_writer
nap 10
intact equals "the map's write has not reached the other volume" "$(first_line /tmp/c2.img)" "other data"
lio_lun 1 2 b1
ctl rescan --all >&2
check "it completes when its own volume returns" wait $map_writer
intact equals "that volume has the data" "$(first_line /tmp/b1.img)" "data of the map"
