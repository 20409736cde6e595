#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs the code blocks marked "kernel" in docs/howto/, with default settings, and checks their effect. Between the
# blocks, this script does what the page asks of the array. Portal 10.0.1.2 stands for 192.0.2.10.
# It skips a page that has its own script, howto-PAGE.sh.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/guides.sh"
needs jq mkfs.ext4 e2fsck ss
guide_names='s/192\.0\.2\.10/10.0.1.2/g; s/198\.51\.100\.10/10.0.2.2/; s/eth2/i2/'

has_state() { [ "$(map_field mpath0 state)" = "$1" ]; }
write_file() { dd if="$work/data" of="/mnt/$1" bs=64k oflag=direct conv=fsync; }   # NAME
read_file() { dd if="/mnt/$1" bs=64k iflag=direct status=none | cmp - "$work/data"; }
has_exited() { ! kill -0 "$1" 2>/dev/null; }
all_paths() { fault disabled "$1" 1 && fault disabled "$1" 2; } # on|off

policy() {
	next_block policy
	equals "policy: the last example applies" "$(map_field mpath0 policy)" failover
	next_block policy
	equals "policy: the default applies again" "$(map_field mpath0 policy)" least-queue-depth
}

troubleshooting() {
	next_block troubleshooting
	ip link set i2 down
	check "troubleshooting: an incident is recorded" wait_until 30 eval 'ctl history | grep -q i2'
	ip link set i2 up
	check "troubleshooting: the link recovers" wait_until 30 has_state ok
	next_block troubleshooting
	check "troubleshooting: the history names the interface" block_shows "interface i2"
	next_block troubleshooting
	check "troubleshooting: the latency is shown" block_shows LATENCY
	next_block troubleshooting
	check "troubleshooting: ss shows the connections" block_shows '10\.0\.2\.2:'
	check "troubleshooting: the interface is disabled" has_usable mpath0 1
	next_block troubleshooting
	check "troubleshooting: the interface is enabled again" wait_until 10 has_usable mpath0 2
	next_block troubleshooting
	check "troubleshooting: the initiator name is shown" block_shows "iqn\."
	lio_disk other 16
	lio_lun 1 1 other
	lio_lun 2 1 other
	next_block troubleshooting
	check "troubleshooting: the rescan finds a new LUN" wait_until 10 has_active mpath1 2
	ctl path fail 1:0
	next_block troubleshooting
	check "troubleshooting: the disabled path shows its reason" block_shows "held:.*out_of_service"
	ctl path reinstate 1:0
	check "troubleshooting: the map recovers" wait_until 10 has_state ok
}

hung_map() { # the remaining blocks of troubleshooting.md
	local writer
	all_paths on
	check "hung-map: the map queues I/O" wait_until 10 has_state queueing
	spawn writer.log write_file lost
	writer=$spawned
	check "hung-map: a writer blocks" wait_until 10 eval 'ps -C dd -o stat= | grep -q D'
	next_block troubleshooting
	check "hung-map: the state is shown" block_shows queueing
	# The page tells the reader to stop the programs if umount finds them still running.
	umount() { until command umount "$@"; do sleep 0.2; done; }
	export -f umount
	next_block troubleshooting
	unset -f umount
	check "hung-map: the writer is released" wait_until 10 has_exited "$writer"
	wait "$writer"
	equals "hung-map: the writer gets an error" $? 1
	all_paths off
	next_block troubleshooting
	intact check "hung-map: the earlier data is unchanged" read_file first
	equals "hung-map: the map would queue again" "$(dmsetup table mpath0 | grep -c queue_if_no_path)" 1
	next_block troubleshooting
	check "troubleshooting: the report describes the map" grep -q mpath0 support.txt
}

cd "$work" || exit 1
network 2
start_udev
lio_disk disk 32 loop
lio_target "$iqn" 2 disk
start_pathd
check "login succeeds" log_in 2 --persistent
check "a map with two paths is created" wait_map 2 30 || exit
head -c 256K /dev/urandom >"$work/data"
mkfs.ext4 -q -E nodiscard /dev/mapper/mpath0 && mount /dev/mapper/mpath0 /mnt
check "a file is written" write_file first || exit

policy
troubleshooting
hung_map

for page in $(grep -lx '```sh kernel' "$pages"/*.md); do
	name=$(basename "$page" .md)
	[ -e "$kernel_lib/scenarios/howto-$name.sh" ] || check_all_blocks_ran "$name"
done
end_pathd
