#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests a node whose sessions iscsid reconnects without pathd. On tgt, a new login has no key, so the path must wait
# for its registration, and a fenced node must not get one. The argument "writes" adds writes during reconnects,
# and "delayed-writes" does so with the setting that the status advises.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
needs tgtd iscsid
reservation=yes

nexus_of() { ctl session list --json | jq ".sessions[] | select(.portal == \"10.0.$1.2:3260\") | .nexus"; } # K
is_logged_in() { [ "$(session_states)" = "LOGGED_IN LOGGED_IN" ]; }
has_new_nexus() { is_logged_in && [ "$(nexus_of "$1")" != "$2" ]; } # K NEXUS
disconnect() { # K: the command meets the reset
	fault refuse on "$1"
	sg_turs "/dev/$(disks_of "$1")" >/dev/null 2>&1 &
	wait_until 10 eval '! is_logged_in'
}
reconnect() { # K: returns when pathd has seen the new login
	local before
	before=$(nexus_of "$1")
	disconnect "$1" && fault refuse off "$1" && wait_until 10 has_new_nexus "$1" "$before"
}
# A probe can detect the failure before the write is sent, so this takes several attempts.
write_during_reconnects() {
	local writer k
	for _ in {1..8}; do
		wait_until 10 is_recovered
		for k in 1 2; do fault refuse on $k; done
		write &
		writer=$!
		wait_until 10 eval '! is_logged_in'
		for k in 1 2; do fault refuse off $k; done
		wait "$writer" || return
	done
}
is_recovered() { is_logged_in && has_registered 2 && has_active "$map" 2; }
conflicts() { dmesg | grep -c 'critical nexus error\|reservation conflict error'; }

network 3
start_udev
truncate -s 16M /tmp/one.img
start_tgtd && tgt_target 1 "$iqn" && tgt_lun 1 1 /tmp/one.img one && tgt_open 1 || exit
start_iscsid
start_a
for k in 1 2; do
	iscsiadm -m node -T "$iqn" -p "10.0.$k.2" -o new >/dev/null
done
[ "${1:-}" != delayed-writes ] || iscsiadm -m node -o update -n node.session.iscsi.DefaultTime2Wait -v 7
check "iscsid logs in" iscsiadm -m node -L all
check "the cluster disk has a map" wait_map 2 20 || exit
check "both paths are registered" wait_until 10 has_registered 2
check "the status warns that a reconnect can fail writes" has_problem reconnect-fails-writes

for k in 1 2; do
	check "iscsid reconnects session $k" reconnect $k
	check "its path returns" wait_until 30 has_active "$map" 2
	check "writes through both paths succeed" write 20
done
equals "no write has got a conflict" "$(conflicts)" 0
if [ "${1:-}" = writes ]; then
	expected_failure "after a login by iscsid, the kernel resends a write before its path is registered" \
		check "writes that are in flight during reconnects succeed" write_during_reconnects
elif [ "${1:-}" = delayed-writes ]; then
	check "writes that are in flight during delayed reconnects succeed" write_during_reconnects
	equals "none of them has got a conflict" "$(conflicts)" 0
fi
check "both paths have their keys" wait_until 10 is_recovered

wwid=$(ctl map list --json | jq -r '.maps[0].wwid')
start_node b 2 "arbiter = $wwid"
on b ctl login "$iqn" --portal 10.0.3.2 --no-discovery >/dev/null
check "node b joins" wait_until 5 on b pr join "$wwid" || exit
check "one session fails" disconnect 1
exits "node b fences node a meanwhile" 0 on b pr fence 1 "$wwid"
fault refuse off 1
check "node a reports that it is fenced" wait_until 10 eval 'is_logged_in && is_state fenced'
check "iscsid also reconnects the other session" reconnect 2
check "pathd has probed both sessions" wait_until 10 eval '[ "$(sessions_up)" = 2 ]'
fatal_on_success refused "a write fails" "error|denied|not permitted|exchange" 1 write
equals "only node b has a key" "$(sg_persist -n -i -k "/dev/$(disks_of 1)" | grep -o '0xaabb.*' | sort -u)" 0xaabbccccbbaa0002
end_node b
kill -KILL "$iscsid_pid"
wait "$iscsid_pid" 2>/dev/null || :
