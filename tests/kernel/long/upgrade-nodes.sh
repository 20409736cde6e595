#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Upgrades a cluster from an earlier commit (build_previous in tests/lib/build.sh), on LIO with explicit ACLs and
# `aptpl = yes`. Nodes a and e are members. Node b was fenced and has rebooted, node c was fenced and must
# reboot, and node d is fenced while it has no daemon. Nodes a, d and e are finally downgraded.
# With an option, LIO has no ACLs, the nodes have `aptpl = no`, and the only nodes are e and a, which uses the
# kernel data plane. Node a is fenced under writes, before its old daemon stops (--fenced) or after that (--stopped).
# Usage: upgrade-nodes.sh COMMIT [--fenced|--stopped]
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

new=$scenario_build old=$PATHD_TEST_BUILD/previous/$1
if [ ! -x "$old/pathd/pathd" ]; then
	echo "skip upgrade-nodes: $old is missing; tests/run builds it"
	exit
fi
traffic_iops=4
variant=${2:-} node_list=1=a,2=b,3=c,4=d,5=e others=(b c d e) aptpl=yes aptpl_bit=Activated
[ -z "$variant" ] || node_list=1=a,5=e others=(e) aptpl=no aptpl_bit=Disabled
declare -A id=([a]=1 [b]=2 [c]=3 [d]=4 [e]=5)

from() { local scenario_build=$1 && "${@:2}"; } # BUILD COMMAND…: uses the programs of that build
# Loads the APTPL records that LIO has saved, as targetcli does.
array_start() {
	local disk line record k node lun acl
	for k in 1 2; do fault refuse on $k; done
	for disk in one two; do
		lio_disk $disk 64
		[ -f "/etc/target/pr/aptpl_serial-$disk" ] || continue
		while read -r line; do
			case $line in
			PR_REG_START*) record='' ;;
			PR_REG_END*) echo -n "${record%,}" >"$lio/core/fileio_0/$disk/pr/res_aptpl_metadata" ;;
			*) record+=$line, ;;
			esac
		done < <(perl -0 -ne 'chomp; print; exit' "/etc/target/pr/aptpl_serial-$disk")
	done
	lio_target "$iqn" 2 one two
	for k in 1 2; do
		[ -z "$variant" ] || break
		lio_set $k attrib/generate_node_acls 0
		for node in "${!id[@]}"; do
			for lun in 0 1; do
				acl=$(lio_tpg $k)/acls/iqn.2026-01.org.example:$node/lun_$lun
				mkdir -p "$acl" && ln -s "$(lio_tpg $k)/lun/lun_$lun" "$acl/lun"
			done
		done
	done
	for k in 1 2; do fault refuse off $k; done
}
array_stop() {
	local k
	for k in 1 2; do fault refuse on $k && fault disabled on $k; done
	if [ -z "$variant" ]; then
		rm "$lio"/iscsi/*/tpgt_*/acls/*/lun_*/lun
		rmdir "$lio"/iscsi/*/tpgt_*/acls/*/lun_* "$lio"/iscsi/*/tpgt_*/acls/*
	fi
	lio_end
}
resume_node() { # NODE: starts a stopped node without a reboot
	local directory=$work/$1
	[ -f "$directory/boot_id" ] || cat /proc/sys/kernel/random/boot_id >"$directory/boot_id"
	spawn "$1.log" unshare --mount sh -c 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"' \
		"$directory/boot_id" "$scenario_build/pathd/pathd" --plane engine --config "$directory/pathd.conf" \
		--run-dir "$directory/run" --state-dir "$directory/state"
	printf -v "pid_$1" %s "$spawned"
	check "node $1 starts" on "$1" wait_until 6 ctl status || exit
}
restart_node() { end_node "$1" && resume_node "$1"; } # NODE
all_are() { at "$1" wait_until 6 has_states "$2" "$2" || { at "$1" pr status; false; }; } # NODE STATE
all_keys() { echo "$(nodes_with_keys one), $(nodes_with_keys two)"; }
# The test of a key is a REGISTER, which changes PRGENERATION.
registered_ports() { sed 's/ PRgen.*//' "$lio"/core/fileio_0/*/pr/res_pr_registered_i_pts | sort; }
kernel_state() {
	cat /sys/block/dm-*/{dev,dm/name,dm/uuid}
	echo /sys/class/iscsi_session/*
}
aptpl_bits() { awk '{ print $NF }' "$lio"/core/fileio_0/{one,two}/pr/res_aptpl_active | xargs; }
has_aptpl_bits() { [ "$(aptpl_bits)" = "$*" ] || { aptpl_bits; false; }; }
drops() { ctl session list --json | jq '[.sessions[].drops] | add'; }
reconnect() { # K: a session of node a
	local before
	before=$(drops)
	fault refuse on "$1"
	check "session $1 of node a fails" wait_until 6 eval '[ "$(drops)" -gt "$before" ]'
	fault refuse off "$1"
	check "session $1 of node a logs in again" wait_until 6 eval '[ "$(sessions_up)" = 2 ]'
}
watchdog() { pr verify --quick --all; } # the command of pathd_check, which reboots at status 3
stays_out() { # NODE STATE
	local keys
	keys=$(all_keys)
	check "node $1 logs in" at "$1" wait_until 6 eval '[ "$(sessions_up)" = 2 ]'
	check "node $1 is $2" all_are "$1" "$2"
	refused "pr join fails on node $1" 'unfence|reboot|no key' "$([ "$2" = fenced ] && echo 3 || echo 4)" at "$1" pr join --all
	cannot_write "node $1 cannot write to the first LUN" "$1" one
	cannot_write "node $1 cannot write to the second LUN" "$1" two
	equals "node $1 has registered no key" "$(all_keys)" "$keys"
}
must_reboot() { # NODE
	stays_out "$1" fenced
	exits "the watchdog reboots node $1" 3 at "$1" watchdog
	refused "node $1 refuses an unfence before a reboot" 'must reboot' 3 at "$1" pr unfence
}
returns() { # NODE
	check "node $1 is unfenced" at "$1" agent on "$1"
	check "node $1 can write" at "$1" wait_until 3 write_to one
	check "the watchdog accepts node $1" at "$1" watchdog
}
state_directory() { if [ "$pathd_run" = /run/pathd ]; then echo "$pathd_state"; else echo "$work/state"; fi; }
# These two follow docs/howto/install.md, for a daemon that is stopped.
save_state() { mkdir "$work/saved" && cp "$work/pathd.conf" "$(state_directory)/pathd.db.copy" "$work/saved"; }
restore_state() {
	cp "$work/saved/pathd.conf" "$work" && cp "$work/saved/pathd.db.copy" "$(state_directory)" &&
		"$old/pathd/pathd" --config "$work/pathd.conf" --run-dir "$pathd_run" --state-dir "$(state_directory)" --restore-state
}
# Writes changing data until the file $work/stop exists, whatever the result.
keep_writing() {
	until [ -e "$work/stop" ]; do
		dd if=/dev/urandom "of=/dev/mapper/$map" bs=4k count=1 oflag=direct conv=notrunc,nocreat
		sleep 0.5
	done
}
checksum() { head -c 4k /tmp/one.img | cksum; }
upgrade_fenced_kernel_node() {
	local kernel_before data writer disk
	data=$(checksum)
	spawn writer.log keep_writing
	writer=$spawned
	check "node a is writing" wait_until 3 eval '[ "$(checksum)" != "$data" ]'
	[ "$variant" = --fenced ] || end_pathd
	check "node e fences node a" on e agent off a
	data=$(checksum) kernel_before=$(kernel_state)
	if [ "$variant" = --fenced ]; then
		check "node a notices the fence" all_are a fenced
		end_pathd
	fi
	nap 2
	scenario_build=$new
	start_pathd
	must_reboot a
	equals "the maps and sessions of node a are unchanged" "$(kernel_state)" "$kernel_before"
	reconnect 1
	stays_out a fenced
	for disk in $(disks_of); do
		fatal_on_success refused "node a cannot write to $disk" "exchange" 1 \
			dd if=/dev/urandom "of=/dev/$disk" bs=4k count=1 oflag=direct conv=notrunc,nocreat
	done
	touch "$work/stop"
	wait "$writer"
	intact equals "no write has reached the LUN since the fence" "$(checksum)" "$data"
}
# LIO would hide a preserved key of node e, and restore it at the next login.
fence_dead_node_without_aptpl() {
	restart_node e
	check "node e is still joined" all_are e joined
	check "APTPL is still off after the upgrade of a member" has_aptpl_bits Disabled Disabled
	settle
	for node in a e; do power_off $node; done
	array_stop
	array_start
	boot_node a
	check "node a waits for an unfence" all_are a unregistered
	returns a
	check "node a fences the dead node e" agent off e
	boot_node e
	stays_out e unregistered
	equals "only node a has keys" "$(all_keys)" "1, 1"
	end_node e
}

network 2
start_udev
array_start

# ---- the old version ----

scenario_build=$old
start_a "aptpl = $aptpl"
attach
for node in "${others[@]}"; do
	start_node $node "${id[$node]}" "aptpl = $aptpl"
	on $node attach
done
for disk in one two; do join_disk $disk a "${others[@]}"; done
for node in a "${others[@]}"; do check "node $node joins" all_are $node joined || exit; done
check "node a has its map" wait_until 6 find_map_of one 2 || exit
settle
check "APTPL is set as configured" has_aptpl_bits $aptpl_bit $aptpl_bit
if [ -n "$variant" ]; then
	upgrade_fenced_kernel_node
	fence_dead_node_without_aptpl
	exit
fi
check "node a starts its I/O" start_traffic 900

for node in b c; do
	check "node $node is fenced" agent off $node
	check "node $node notices the fence" all_are $node fenced
done
reboot_node b
check "node b waits for an unfence" all_are b unregistered
end_node d
on d save_state
check "node d is fenced while it has no daemon" agent off d
equals "only the members have keys" "$(all_keys)" "1 5, 1 5"

# A package upgrade does not always restart the daemon.
check "the new watchdog command accepts an old member" from "$new" watchdog
exits "it reboots an old node that is fenced" 3 from "$new" on c watchdog

# ---- the members are upgraded ----

kernel_before=$(kernel_state) ports_before=$(registered_ports)
end_pathd
save_state
scenario_build=$new
start_pathd
check "node a is joined alongside an old member" all_are a joined
check "the old member can still write" from "$old" on e write_to one
end_node e
on e save_state
resume_node e
for node in a e; do
	check "node $node is still joined" all_are $node joined
	check "monitor succeeds on node $node" at $node agent monitor
	check "the watchdog accepts node $node" at $node watchdog
done
check "the I/O of node a continues" io_completes
check "node e can write" on e write_to one
equals "the maps and sessions of node a are unchanged" "$(kernel_state)" "$kernel_before"
equals "all registrations are unchanged" "$(registered_ports)" "$ports_before"
check "the upgrade keeps APTPL on both LUNs" has_aptpl_bits Activated Activated

# ---- the array restarts after a reconnect, and only keys from before the upgrade exist ----

power_off e
reconnect 1
check "node a uses both paths again" wait_until 6 eval 'io_completes && has_active "$map" 2 && has_registered 2'
check "APTPL survives the reconnect" has_aptpl_bits Activated Activated
array_stop
array_start
check "the I/O continues after a restart of the array" wait_until 6 eval 'has_active "$map" 2 && io_completes'
check "node a is still joined" all_are a joined
check "node a fences the dead node e" agent off e
boot_node e
stays_out e unregistered

# ---- the fenced nodes are upgraded ----

restart_node b
stays_out b unregistered
exits "node b need not reboot again" 4 on b watchdog
restart_node c
must_reboot c
resume_node d
must_reboot d
restart_node d
check "a restart of the daemon does not replace the reboot" all_are d fenced
equals "only node a has keys" "$(all_keys)" "1, 1"

returns b
returns e
reboot_node c
stays_out c unregistered
returns c
check "node d is unfenced with --without-reboot" on d pr unfence --without-reboot
restart_node d
check "node d stays joined after a restart of the daemon" all_are d joined
equals "all nodes have keys" "$(all_keys)" "1 2 3 4 5, 1 2 3 4 5"
for node in a b c d e; do
	check "pr verify succeeds on node $node" at $node pr verify --all
	check "monitor succeeds on node $node" at $node agent monitor
done
stop_traffic "node a has had no I/O error"

# ---- the downgrade of a member, and of two nodes that were fenced after their state was saved ----

check "the new version fences node e" agent off e
check "node e notices that fence" all_are e fenced
for node in b c d e; do end_node $node; done
check "it fences node d, which has no daemon to notice that" agent off d
ports_before=$(registered_ports)
end_pathd
scenario_build=$old
for node in a d e; do check "the old version restores the state of node $node" at $node restore_state; done
start_pathd
# The restored database has no key, but the run state has the key and the fences of this boot.
check "node a is still joined after the downgrade" all_are a joined
check "node a can write after the downgrade" wait_until 3 write_to one
for node in d e; do
	resume_node $node
	check "node $node is fenced after the downgrade" all_are $node fenced
	refused "node $node must reboot after the downgrade" 'must reboot' 1 at $node agent on $node
	cannot_write "node $node cannot write after the downgrade" $node one
done
equals "only the members have keys after the downgrade" "$(all_keys)" "1 2 3, 1 2 3"
equals "the downgrade has changed no registration" "$(registered_ports)" "$ports_before"
end_node d
for node in a e; do
	reboot_node $node
	check "node $node finds its LUNs after a reboot" all_are $node unregistered
	cannot_write "node $node cannot write before an unfence" $node one
	returns $node
	check "node $node is joined under the old version" all_are $node joined
done
check "the old version fences node e again" agent off e
cannot_write "that fence takes effect" e one
end_node e
