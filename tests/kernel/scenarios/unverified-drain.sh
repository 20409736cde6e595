#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs the checks of lib/late-write.sh in the kernel data plane, and the minimum wait after a silence.
# The selector counts the requests of each path, which must not end the drain of a path with a write.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/../lib/late-write.sh"

scripted() { "$PATHD_SOURCE/tests/targets/scripted/scripted-target" --send "$work/scripted" "$@"; }
write_block() { dd if="$1" of="/dev/mapper/$map" bs=4k count=1 oflag=direct status=none; } # FILE
has_lost_connection() { [ "$(session_states)" != "LOGGED_IN LOGGED_IN" ]; }
# The silence ends as soon as the connection has failed, so that the barrier completes before the original write.
drop_packets_until_failure() { # [COMMAND]: it runs while the connection is still kept
	fault black on 1
	check "the silent path fails" wait_until 10 has_usable "$map" 1
	"$@"
	check "its connection is closed" wait_until 20 has_lost_connection
	fault black off 1
}
crash() {
	nap 1
	kill_pathd
	start_pathd
}
drop_packets_and_crash() {
	drop_packets_until_failure
	crash
}
# The next daemon does not know when the write was sent, so its wait runs from the last response, as under iscsid.
crash_during_silence() {
	sg_turs "/dev/$(disks_of 1)"
	drop_packets_until_failure crash
}
has_groups() { [[ $(dmsetup table "$map") == *" 0 $1 1 queue-length "* ]]; } # COUNT
# The new table has its own counts, which are 0.
load_table_and_drop_packets() {
	ctl policy set "$map" least-queue-depth >&2 &
	check "another policy is set" wait_until 5 json_matches 0 '.map.policy == "least-queue-depth"' ctl map show "$map"
	nap 0.5 # pathd begins the load within 200 ms
	drop_packets_until_failure
	check "the load waits for the held write" has_groups 2
}

network 2
start_udev
spawn scripted.log nsenter --net=/run/netns/tgt "$PATHD_SOURCE/tests/targets/scripted/scripted-target" \
	--control "$work/scripted" --port 10.0.1.2:3260 --port 10.0.2.2:3260 --name "$iqn" \
	--set late_writes=true --set ordered=none
wait_until 10 test -S "$work/scripted"
start_pathd
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit
path=$(ctl path list --json | jq -r '.paths[] | select(.portal == "10.0.1.2:3260") | .name')
check "the first path is preferred" ctl policy set "$map" failover --preferred "$path"
check "the kernel has that table" wait_until 5 has_groups 2
settle

# The pauses keep the path from becoming marginal.
check_ignored_barrier
nap 130
check_late_write "a silence" 13000 drop_packets_until_failure
nap 130
check_late_write "a silence and a crash" 13001 drop_packets_and_crash
nap 130
check_late_write "a crash during a silence" 13003 crash_during_silence
nap 130
check_late_write "a silence during a table load" 13002 load_table_and_drop_packets
check "the table is loaded after the drain" wait_until 10 has_groups 1
check_held_session
