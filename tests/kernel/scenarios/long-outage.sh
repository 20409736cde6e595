#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# By default, an outage of any length discards no cached data, but a revoked access does not block I/O forever.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs mkfs.ext4

set_faults() { fault "$1" "$2" 1 && fault "$1" "$2" 2; } # FAULT on|off
start_read() {
	dd if="/dev/mapper/$map" of=/dev/null bs=4k count=1 iflag=direct status=none &
	reader=$!
}
read_fails() { ! wait "$reader"; }
# Runs the command that the status names.
fail_queued_io() {
	local words
	read -ra words < <(ctl status --json | jq -r '.problems[].impact' | sed -nE 's/.*`pathctl ([^`]+)`.*/\1/p')
	ctl "${words[@]}"
}

network 2
start_udev
load_modules ext4
lio_disk one 32
lio_target "$iqn" 2 one
start_pathd
mkdir "$work/data"
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit
settle
check "a file system is mounted" eval 'mkfs.ext4 -q "/dev/mapper/$map" && mount "/dev/mapper/$map" "$work/data" && sync' || exit

echo "the last order" >"$work/data/orders"
set_faults black on
nap 1200
set_faults black off
check "the paths return after 20 minutes" wait_until 12 has_active "$map" 2
check "the file system is still writable" touch "$work/data/later"
umount "$work/data" && mount "/dev/mapper/$map" "$work/data"
intact equals "the cached file is on the LUN" "$(<"$work/data/orders")" "the last order"
umount "$work/data"

set_faults black on
start_read
nap 60
check "the status names a command" fail_queued_io
check "that command fails the waiting I/O" read_fails
ctl map set "$map" --no-path auto >&2
set_faults black off
check "the paths return again" wait_until 12 has_active "$map" 2

# LIO has cached an ACL for this host, which only an explicit one replaces.
read -r initiator <"$(echo /sys/class/iscsi_session/session*/initiatorname | cut -d' ' -f1)"
for k in 1 2; do
	echo 0 >"$(lio_tpg "$k")/attrib/generate_node_acls"
	mkdir "$(lio_tpg "$k")/acls/$initiator" && rmdir "$(lio_tpg "$k")/acls/$initiator"
done
start_read
began=$(uptime_ms)
check "I/O to a target that forbids the login on every portal fails" read_fails
waited_s=$((($(uptime_ms) - began) / 1000))
check "it has waited for 15 minutes ($waited_s s)" test $waited_s -ge 890 -a $waited_s -le 960
