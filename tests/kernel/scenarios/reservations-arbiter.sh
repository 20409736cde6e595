#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests a data LUN in the kernel data plane whose arbiter is on another target. Node a reaches the arbiter on
# path 1 and the data LUN on paths 2 and 3, so that they can fail separately.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

traffic_iops=10
network 3
start_udev
lio_disk one 64
lio_disk quorum 4
arbiter=quorum
lio_target "$iqn" 3 one
lio_target "$iqn-quorum" 1 quorum
log_in_at() { ctl login "$1" --no-discovery --persistent --portal "10.0.$2.2" >>"$work/login.log" 2>&1; } # TARGET PATH
start_a '[map]' 'no-path = queue' 'marginal-failures = 0'
log_in_at "$iqn-quorum" 1
log_in_at "$iqn" 2
log_in_at "$iqn" 3
join_disk one
check "the data LUN has a map with two paths" wait_until 10 find_map_of one 2 || exit
equals "APTPL is active on the arbiter" \
	"$(<"$lio/core/fileio_0/quorum/pr/res_aptpl_active")" "APTPL Bit Status: Activated"
start_node b 2
on b log_in_at "$iqn-quorum" 1
on b log_in_at "$iqn" 1
check "node b joins" wait_until 10 has_registrations b 1

# ---- the daemon restarts while the arbiter is unreachable ----

check "background I/O starts" start_traffic 600
fault refuse on 1
check "the arbiter becomes unreachable" wait_until 10 eval '[ "$(sessions_up)" = 2 ]'
failed=$(failures "$map")
kill_pathd
start_pathd
check "the restarted daemon reports both paths as registered" wait_until 10 has_registered 2 || exit
check "the data LUN is still joined" is_state joined
check "I/O completes after the restart" io_completes
equals "no path has failed" "$(active_paths "$map") $(failures "$map")" "2 $failed"
fault refuse on 2
check "one path of the data LUN fails" wait_until 10 has_active "$map" 1
fault refuse off 2
check "the path recovers without the arbiter" wait_until 10 has_active "$map" 2
check "status reports the arbiter" wait_until 10 has_problem arbiter-unavailable
stop_traffic "no I/O error"
fault refuse off 1
check "both nodes reach the arbiter again" wait_until 10 eval '[ "$(sessions_up) $(on b sessions_up)" = "3 2" ]'

# ---- a fence while node a holds a write ----

held_block() { dd if=/tmp/one.img bs=4k skip=15000 count=1 status=none | tr -d '\0' | wc -c; }
fence_with_held_write() { # CASE
	settle # udev reads the map after a write
	fault refuse on 2
	fault refuse on 3
	check "$1: all paths of the data LUN fail" wait_until 10 has_active "$map" 0
	timeout 120 dd if=/dev/urandom "of=/dev/mapper/$map" bs=4k seek=15000 count=1 oflag=direct \
		conv=notrunc,nocreat >"$work/held.log" 2>&1 &
	writer=$!
	check "$1: the write is held" wait_until 10 is_blocked
	exits "$1: node b fences node a" 0 on b pr fence 1 --all
}
is_blocked() { # dd is the child of timeout
	local pid state
	read -r pid <"/proc/$writer/task/$writer/children"
	read -r _ _ state _ <"/proc/$pid/stat" && [ "$state" = D ] && [ "$(readlink "/proc/$pid/fd/1")" -ef "/dev/mapper/$map" ]
}
held_write_fails() { # NAME
	local status
	wait "$writer"
	status=$?
	equals "$1" $status 1
	[ $status != 0 ] || fatal "a held write of the fenced node was acknowledged"
}
restore_paths() {
	fault refuse off 2
	fault refuse off 3
}
write_is_discarded() { # CASE
	check "$1: both paths are active again" wait_until 10 has_active "$map" 2
	check "$1: a new write succeeds" write
	intact equals "$1: the held write has not reached the LUN" "$(held_block)" 0
}

fence_with_held_write "held write"
held_write_fails "held write: it fails while there is still no path"
restore_paths
check "held write: the sessions recover" wait_until 10 eval '[ "$(sessions_up)" = 3 ]'
exits "held write: pr unfence succeeds" 0 pr unfence --all --without-reboot
write_is_discarded "held write"

arbiter_map=$(find_map_of quorum 1; echo "$map")
fence_with_held_write "immediate unfence"
exits "immediate unfence: node a is a member again" 0 pr unfence "$arbiter_map" --without-reboot
restore_paths
held_write_fails "immediate unfence: the held write fails"
write_is_discarded "immediate unfence"

# ---- node b reboots with a new initiator name, and the target rejects the old one ----

end_node b
for target in "$iqn" "$iqn-quorum"; do
	# Without credentials, the old name no longer passes the authentication that its ACL requires.
	acl=$lio/iscsi/$target/tpgt_1/acls/iqn.2026-01.org.example:b
	mkdir "$acl"
	echo 1 >"$acl/attrib/authentication"
done
sed -i 's/example:b$/example:renamed/' "$work/b/pathd.conf"
rm -r "$work/b/run"
cat /proc/sys/kernel/random/uuid >"$work/boot_id"
mount --bind "$work/boot_id" /proc/sys/kernel/random/boot_id
spawn b.log "$scenario_build/pathd/pathd" --plane engine \
	--config "$work/b/pathd.conf" --run-dir "$work/b/run" --state-dir "$work/b/state"
pid_b=$spawned
suggested_command() { ctl status --json | jq -r '.problems[].hint' | grep -om1 'pr unfence --all --force'; }
check "renamed: status suggests a command" on b wait_until 6 suggested_command
wait_until 6 eval '[ "$(on b sessions_up)" = 2 ]'
read -ra command < <(on b suggested_command)
exits "renamed: that command succeeds" 0 on b ctl "${command[@]}"
equals "renamed: the new name is registered on both LUNs" "$(registrations renamed quorum) $(registrations renamed)" "1 1"
exits "renamed: node b is joined on both LUNs" 0 on b pr verify --all
end_node b
