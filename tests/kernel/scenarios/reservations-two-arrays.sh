#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests cluster disks on two targets. Node a reaches the first on path 1 and the second on paths 2 and 3, so that
# they can fail separately. A fence visits the LUN of the first target first.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

traffic_iops=10
network 3
start_udev
lio_disk one 64
lio_disk a1 4
lio_target "$iqn" 3 one
lio_target "$iqn-first" 1 a1
log_in_at() { ctl login "$1" --no-discovery --persistent --portal "10.0.$2.2" >>"$work/login.log" 2>&1; } # TARGET PATH
start_a '[map]' 'no-path = queue' 'marginal-failures = 0'
log_in_at "$iqn-first" 1
log_in_at "$iqn" 2
log_in_at "$iqn" 3
start_node b 2
on b log_in_at "$iqn-first" 1
on b log_in_at "$iqn" 1
for disk in a1 one; do join_disk $disk a b; done
check "the second LUN has a map with two paths" wait_until 10 find_map_of one 2 || exit

# ---- the daemon restarts while the first target is unreachable ----

check "background I/O starts" start_traffic 600
fault refuse on 1
check "the first target becomes unreachable" wait_until 10 eval '[ "$(sessions_up)" = 2 ]'
failed=$(failures "$map")
kill_pathd
start_pathd
check "the restarted daemon reports both paths as registered" wait_until 10 has_registered 2 || exit
check "the second LUN is still joined" is_state joined
check "I/O completes after the restart" io_completes
equals "no path has failed" "$(active_paths "$map") $(failures "$map")" "2 $failed"
fault refuse on 2
check "one path of the second LUN fails" wait_until 10 has_active "$map" 1
fault refuse off 2
check "the path recovers without the first target" wait_until 10 has_active "$map" 2
stop_traffic "no I/O error"
fault refuse off 1
check "both nodes reach the first target again" wait_until 10 eval '[ "$(sessions_up) $(on b sessions_up)" = "3 2" ]'

# ---- node a holds a write for the second target, and each node fences the other ----

held_block() { dd if=/tmp/one.img bs=4k skip=15000 count=1 status=none | tr -d '\0' | wc -c; }
fence_with_held_write() { # CASE
	settle # udev reads the map after a write
	fault refuse on 2
	fault refuse on 3
	check "$1: all paths of the second LUN fail" wait_until 10 has_active "$map" 0
	timeout 120 dd if=/dev/urandom "of=/dev/mapper/$map" bs=4k seek=15000 count=1 oflag=direct \
		conv=notrunc,nocreat >"$work/held.log" 2>&1 &
	writer=$!
	check "$1: the write is held" wait_until 10 is_blocked
	exits "$1: node a cannot fence node b" 1 agent off b --power-timeout=5
	equals "$1: node a has removed no key" "$(nodes_with_keys a1), $(nodes_with_keys)" "1 2, 1 2"
	exits "$1: node b fences node a" 0 on b agent off a
	for disk in a1 one; do check "$1: node b writes to $disk" on b write_to $disk; done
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
	check "$1: the sessions recover" wait_until 10 eval '[ "$(sessions_up)" = 3 ]'
	exits "$1: pr unfence succeeds" 0 pr unfence --without-reboot
	check "$1: both paths are active again" wait_until 10 has_active "$map" 2
	check "$1: a new write succeeds" write
	intact equals "$1: the held write has not reached the LUN" "$(held_block)" 0
}

fence_with_held_write "held write"
held_write_fails "held write: it fails while there is still no path"
restore_paths
write_is_discarded "held write"

fence_with_held_write "immediate unfence"
check "immediate unfence: node a registers on the first LUN" wait_until 1 pr unfence "$(lio_wwid a1)" --without-reboot
restore_paths
held_write_fails "immediate unfence: the held write fails"
write_is_discarded "immediate unfence"

# ---- node b reboots with a new initiator name, and the target rejects the old one ----

end_node b
for target in "$iqn" "$iqn-first"; do
	# Without credentials, the old name no longer passes the authentication that its ACL requires.
	acl=$lio/iscsi/$target/tpgt_1/acls/iqn.2026-01.org.example:b
	mkdir "$acl"
	echo 1 >"$acl/attrib/authentication"
done
sed -i 's/example:b$/example:renamed/' "$work/b/pathd.conf"
boot_node b
check "renamed: node b logs in" on b wait_until 6 eval '[ "$(sessions_up)" = 2 ]'
check "renamed: status suggests an unfence" on b wait_until 6 eval 'ctl status | grep "pathctl pr unfence"'
exits "renamed: the unfence succeeds" 0 on b pr unfence
equals "renamed: the new name is registered on both LUNs" "$(registrations renamed a1) $(registrations renamed)" "1 1"
check "renamed: node b writes" on b write_to one
check "renamed: node a fences node b" agent off b
equals "renamed: neither name has a key" "$(nodes_with_keys a1), $(nodes_with_keys)" "1, 1"
end_node b
