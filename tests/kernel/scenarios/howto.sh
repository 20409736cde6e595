#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs the code blocks marked "kernel" in docs/howto/, with default settings, and checks their effect. Between the
# blocks, this script does what the page asks of the array. Portal 10.0.1.2 stands for 192.0.2.10.
. "$(dirname "$0")/../lib.sh" "$@"
needs jq mkfs.ext4 resize2fs e2fsck lsblk

pages=$PATHD_SOURCE/docs/howto
PATH=$scenario_build/tools:$PATH
declare -A blocks_run=()

# next_block PAGE: runs each line of the page's next block, and collects the output in $work/block.out.
next_block() {
	local number=$((${blocks_run[$1]:-0} + 1)) line
	blocks_run[$1]=$number
	: >"$work/block.out"
	while read -r line <&3; do
		check "$1: $line" run_line "${line//192.0.2.10/10.0.1.2}"
		cat "$work/check.out" >>"$work/block.out"
	done 3< <(awk -v wanted="$number" '/^```/ { inside = $0 == "```sh kernel" && ++count == wanted; next } inside' "$pages/$1.md")
	cat "$work/block.out" >&2
}
run_line() { # LINE
	timeout 300 bash -c "$1" || { [ $? = 1 ] && [[ $1 == e2fsck* ]]; } # e2fsck exits with 1 after a repair
}
block_shows() { grep -qE -- "$1" "$work/block.out"; } # PATTERN
has_state() { [ "$(map_field mpath0 state)" = "$1" ]; }
has_size() { [ "$(blockdev --getsize64 /dev/mapper/mpath0)" = $(($1 << 20)) ]; } # MIB
write_file() { dd if="$work/data" of="/mnt/$1" bs=64k oflag=direct conv=fsync; }   # NAME
read_file() { dd if="/mnt/$1" bs=64k iflag=direct status=none | cmp - "$work/data"; }
has_exited() { ! kill -0 "$1" 2>/dev/null; }
all_paths() { fault disabled "$1" 1 && fault disabled "$1" 2; } # on|off

troubleshooting() {
	next_block troubleshooting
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
	next_block troubleshooting
	check "troubleshooting: the latency is shown" block_shows LATENCY
}

grow_lun() {
	next_block luns
	lio_resize disk 64
	next_block luns
	check "luns: the map has the new size" wait_until 2 has_size 64
	next_block luns
	at_least "luns: the file system has grown, in MiB" "$(df -m --output=size /mnt | tail -n 1 | tr -d ' ')" 48
	intact check "luns: the data is unchanged" read_file first
}

upgrade_array() {
	next_block maintenance
	fault disabled on 1
	check "maintenance: the map is degraded while the controller is down" wait_until 10 has_state degraded
	next_block maintenance
	check "maintenance: the status names the controller" block_shows '10\.0\.1\.2'
	check "maintenance: writes continue" write_file second
	refused "maintenance: what-if warns against restarting the other controller" mpath0 1 ctl what-if 10.0.2.2
	fault disabled off 1
	next_block maintenance
	check "maintenance: all paths are back when the loop ends" has_usable mpath0 2
	next_block maintenance
	intact check "maintenance: the data is unchanged" read_file second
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
	intact check "hung-map: the earlier data is unchanged" read_file second
	equals "hung-map: the map would queue again" "$(dmsetup table mpath0 | grep -c queue_if_no_path)" 1
	next_block troubleshooting
	check "troubleshooting: the report describes the map" grep -q mpath0 support.txt
}

remove_lun() {
	check "luns: both paths are back" wait_until 10 has_state ok
	ctl require add mpath0
	next_block luns
	equals "luns: only the other map remains" "$(dmsetup ls --target multipath | cut -f1)" mpath1
	equals "luns: only the disks of the other LUN remain" "$(disks_of | wc -w)" 2
	lio_no_lun 1 0
	lio_no_lun 2 0
	next_block luns
	check "luns: the map was listed as absent" block_shows mpath0
	equals "luns: its name is no longer stored" "$(ctl map list --absent --names)" ""
	check "luns: no problem remains" wait_until 10 ctl status --check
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

troubleshooting
grow_lun
upgrade_array
hung_map
remove_lun

for page in $(grep -lx '```sh kernel' "$pages"/*.md); do
	name=$(basename "$page" .md)
	equals "$name: every block has run" "${blocks_run[$name]:-0}" "$(grep -cx '```sh kernel' "$page")"
done
end_pathd
