#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests a node whose sessions iscsid reconnects without pathd. On tgt, a new login has no key, so the path must wait
# for its registration, and a fenced node must not get one. A write in flight must not overwrite a newer one.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
needs tgtd iscsid

nexus_of() { ctl session list --json | jq ".sessions[] | select(.portal == \"10.0.$1.2:3260\") | .nexus"; } # K
cluster_disk() { disks_of "$1" | cut -d" " -f1; } # K: LUN 1
is_logged_in() { [ "$(session_states)" = "LOGGED_IN LOGGED_IN" ]; }
has_new_nexus() { is_logged_in && [ "$(nexus_of "$1")" != "$2" ]; } # K NEXUS
disconnect() { # K: the command meets the reset
	fault refuse on "$1"
	sg_turs "/dev/$(cluster_disk "$1")" >/dev/null 2>&1 &
	wait_until 10 eval '! is_logged_in'
}
reconnect() { # K: returns when pathd has seen the new login
	local before
	before=$(nexus_of "$1")
	disconnect "$1" && fault refuse off "$1" && wait_until 10 has_new_nexus "$1" "$before"
}
is_recovered() { is_logged_in && has_registered 2 && has_active "$map" 2; }
conflicts() { dmesg | grep -c 'critical nexus error\|reservation conflict error'; }
timeouts_are() { [ "$(sort -u /sys/class/iscsi_session/*/recovery_tmo)" = "$1" ]; } # SECONDS
write_block() { # TEXT: block 300
	printf %s "$1" | timeout 30 dd "of=/dev/mapper/$map" bs=4k seek=300 oflag=direct conv=sync,notrunc,nocreat status=none
}
has_write() { awk '{ exit $2 == 0 }' "/sys/block/$1/inflight"; } # DISK
busy_path() { for k in 1 2; do has_write "$(cluster_disk $k)" && echo $k; done | grep .; }
# The target delays only the first attempt of the slow write, and a newer write follows as soon as that returns.
# Sets $k to the path that has the slow write.
begin_slow_write() { # TEXT
	write_block "slow 3000; $1" && write_block new &
	writer=$!
	wait_until 10 busy_path && k=$(busy_path)
}
is_in_block() { dd if=/tmp/one.img bs=4k skip=300 count=1 status=none | grep -aq "$1"; } # TEXT
kill_iscsid() {
	kill -KILL "$iscsid_pid"
	wait "$iscsid_pid" 2>/dev/null || :
}

network 3
start_udev
truncate -s 16M /tmp/one.img
LD_PRELOAD=$scenario_build/tests/targets/slow-disk.so start_tgtd &&
	tgt_target 1 "$iqn" && tgt_lun 1 1 /tmp/one.img one && tgt_open 1 || exit
start_iscsid
start_a
for k in 1 2; do
	iscsiadm -m node -T "$iqn" -p "10.0.$k.2" -o new >/dev/null
done
check "iscsid logs in" iscsiadm -m node -L all
check "the cluster disk has a map" wait_map 2 20 || exit
check "pr join warns about the reconnects of iscsid" eval 'ctl pr join "$map" 2>"$work/join.err" && grep "warning: .*$map.*iscsid" "$work/join.err"'
check "node a reserves the LUN" pr unfence
check "both paths are registered" wait_until 10 has_registered 2
refused "lun attach refers to iscsiadm" "iscsiadm -m session --rescan" 1 ctl lun attach "$iqn" 2
check "the kernel holds the I/O of a failed session for 5 s" wait_until 10 timeouts_are 5

for k in 1 2; do
	check "iscsid reconnects session $k" reconnect $k
	check "its path returns" wait_until 30 has_active "$map" 2
	check "writes through both paths succeed" write 20
done
equals "no write has got a conflict" "$(conflicts)" 0

check "the target runs a slow write" begin_slow_write old
check "its session fails for longer than fast-io-fail-tmo" disconnect "$k"
check "the write and a newer one to its block succeed" wait "$writer"
intact check "the block has the newer data" is_in_block new
fault refuse off "$k"
check "the path returns with its key" wait_until 30 is_recovered

end_pathd
start_a "[map]" "fast-io-fail-tmo = 120s"
check "the next daemon sets a timeout that outlasts a reconnect" wait_until 30 eval 'is_recovered && timeouts_are 120'
check "the target runs another slow write" begin_slow_write other
check "iscsid reconnects its session" reconnect "$k"
expected_failure "the kernel resends a write before the path has its key, as under multipathd" "^[1-9][0-9]* conflicts" \
	check "the write succeeds" eval 'wait "$writer" || ! echo "$(conflicts) conflicts"'
check "both paths have their keys" wait_until 30 is_recovered
check "later writes succeed" write 20

wwid=$(ctl map list --json | jq -r '.maps[0].wwid')
start_node b 2
on b ctl login "$iqn" --portal 10.0.3.2 --no-discovery >/dev/null
check "node b joins" wait_until 5 on b pr join "$wwid" || exit
check_json "its own session to that target needs no warning" 0 '[.reservations[].reconnect_fails_writes] == [null]' on b pr status
failed_us=${EPOCHREALTIME/./}
check "one session fails" disconnect 1
check "the session list shows the time of that failure" wait_until 10 json_matches 0 \
	"any(.sessions[]; .state == \"reconnecting\" and .since_us >= $failed_us)" ctl session list
exits "node b fences node a meanwhile" 0 on b pr fence a
fault refuse off 1
check "node a reports that it is fenced" wait_until 10 eval 'is_logged_in && is_state fenced'
check "iscsid also reconnects the other session" reconnect 2
check "pathd has probed both sessions" wait_until 10 eval '[ "$(sessions_up)" = 2 ]'
fatal_on_success refused "a write fails" "error|denied|not permitted|exchange" 1 write
equals "only node b has a key" "$(sg_persist -n -i -k "/dev/$(cluster_disk 1)" | grep -o '0xaabb.*' | sort -u)" 0xaabbccccbbaa0002
end_node b
kill_iscsid
