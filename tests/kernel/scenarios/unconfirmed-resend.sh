#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Default settings, and two controllers with separate portal groups. The first accepts a write,
# becomes unreachable, and executes the write 11 s later. The application waits for the write and
# then overwrites the block. The newer data must remain, as it does under iscsid and multipathd.
# A resend needs an acknowledgement only if the controller is alive and does not respond.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"

network 2
start_udev
load_modules loop dm-mod dm-delay
truncate -s 64M /tmp/volume
loop=$(losetup --find --show /tmp/volume)
dmsetup create c1 --table "0 131072 delay $loop 0 0 $loop 0 11000"
dmsetup create c2 --table "0 131072 delay $loop 0 0"
for k in 1 2; do
	lio_block_disk "c$k" "/dev/mapper/c$k"
	echo serial-a1 >"$lio/core/iblock_0/c$k/wwn/vpd_unit_serial"
done
lio_target "$iqn" 2
lio_lun 1 0 c1
lio_lun 2 0 c2
start_pathd
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit
path=$(ctl path list --json | jq -r '.paths[] | select(.portal == "10.0.1.2:3260") | .name')
check "the first controller is preferred" ctl policy set "$map" failover --preferred "$path"
check "the kernel has that table" wait_until 5 eval "dmsetup table $map | grep -q ' 2 1 [a-z]'"
settle

write() { echo "$1" | dd of="/dev/mapper/$map" bs=4k conv=sync oflag=direct status=none; } # TEXT
has_delayed_writes() { [ "$(dmsetup status --noflush c1 | cut -d' ' -f5)" = "$1" ]; }      # COUNT
write old && write new &
check "the first controller has the write" wait_until 5 has_delayed_writes 1
fault black on 1
check "both writes succeed" wait $!
check "the first controller has executed its write" wait_until 5 has_delayed_writes 0
intact equals "the volume has the newer data" "$(dd if="$loop" bs=4k count=1 iflag=direct status=none | head -n 1)" new

unconfirmed() { ctl status --json | jq -c '[.unconfirmed_writes[].map]'; }
restart() { end_pathd; start_pathd; }
check "the event names the map" has_event write-drain-timeout "$map"
equals "an unreachable portal needs no acknowledgement" "$(unconfirmed)" "[]"
check_json "the resend is part of the incident" 0 '[.incidents[].unconfirmed_resend] == [true]' ctl history
check "the history prints it" grep -q "resent without confirmation" <(ctl history)
fault black off 1
check "the path returns" wait_until 20 has_active "$map" 2

# LIO does not respond to the login until it has executed the write.
end_pathd
start_pathd - <<<$'[session]\ndrain-login-timeout = 6s'
check "the restarted daemon has both paths" wait_map 2 20
write slow &
check "the first controller has another write" wait_until 5 has_delayed_writes 1
check "its connection is dropped" ctl session drop "${path%:*}"
check "that write succeeds" wait $!
check "status --check succeeds when the path has returned" wait_until 30 ctl status --check
restart
equals "status lists the map after a restart" "$(unconfirmed)" "[\"$map\"]"
check "status names the next step" grep -q "acknowledge" <(ctl status)
fails_with "an unknown map is an error" map-not-found ctl acknowledge other
check "the timeout is acknowledged" ctl acknowledge "$map"
restart
equals "status no longer lists the map" "$(unconfirmed)" "[]"
