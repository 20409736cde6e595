#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The site loses power. LIO returns with the keys that APTPL has preserved, but without ACLs hides each until its node logs in.
# Node b returns, and must fence node c, which stays off. That needs --force, and c must stay out when it returns.
# With explicit ACLs, LIO lists all keys immediately, and the fence needs no force.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
printf '2 b\n3 c\n' >/run/nodes

agent() { # ACTION [NODE]
	"$scenario_build/tools/fence_pathd" --socket="$pathd_run/pathd.sock" --nodes=/run/nodes --action="$1" ${2:+--plug="$2"}
}
has_states() { [ "$(pr status --json | jq -r '[.reservations[].state] | join(" ")')" = "$*" ]; }
writes() { # to the data LUN
	local map
	map=$(ctl map list --json | jq -r '.maps[] | select(.serial == "serial-one") | .name')
	timeout 30 qemu-io -f raw -c "write -P 34 1M 4k" "nbd+unix:///?socket=$pathd_run/nbd/$map.sock"
}
acls=()
add_acl() { # NODE
	local k lun acl
	for k in 1 2; do
		lio_set $k attrib/generate_node_acls 0
		for lun in 0 1; do
			acl=$(lio_tpg $k)/acls/iqn.2026-01.org.example:$1/lun_$lun
			mkdir -p "$acl" && ln -s "$(lio_tpg $k)/lun/lun_$lun" "$acl/lun"
		done
	done
}
# Prints the number of registrations that READ KEYS shows for a node. Only the arbiter preserves its keys.
listed() { on b pr status --json | jq "[.reservations[].keys[] | select(.node == $1) | .registrations] | add // 0"; } # ID
# Loads the APTPL records that LIO has saved, as targetcli does.
array_start() { # DISK…
	local disk line record k node
	for k in 1 2; do fault refuse on $k; done
	for disk in "$@"; do
		lio_disk "$disk" 64
		[ -f "/etc/target/pr/aptpl_serial-$disk" ] || continue
		while read -r line; do
			case $line in
			PR_REG_START*) record='' ;;
			PR_REG_END*) echo -n "${record%,}" >"$lio/core/fileio_0/$disk/pr/res_aptpl_metadata" ;;
			*) record+=$line, ;;
			esac
		done < <(perl -0 -ne 'chomp; print; exit' "/etc/target/pr/aptpl_serial-$disk")
	done
	lio_target "$iqn" 2 "$@"
	for node in "${acls[@]}"; do add_acl "$node"; done
	for k in 1 2; do fault refuse off $k; done
}
array_stop() {
	local k
	for k in 1 2; do
		fault refuse on $k
		fault disabled on $k
	done
	lio_end
}
power_failure() { # only node b returns
	end_node b KILL
	end_node c KILL
	array_stop
	array_start quorum one
	boot_node b
}

network 2
array_start quorum one
arbiter=quorum
start_node b 2
start_node c 3
for node in b c; do
	on $node attach
	[ $node != b ] || on b join_disk one
	check "node $node joins" on $node wait_until 20 has_states joined joined || exit
done
check "monitor succeeds" on b agent monitor
check "node c has read the keys of node b" on c pr verify --all

power_failure
check "node b cannot exclude a fence, and waits" on b wait_until 20 has_states unregistered unregistered
check "status names the command" on b eval 'ctl status | grep "pathctl pr unfence --all"'
check "node b is unfenced" on b agent on b
equals "LIO hides the keys of node c" "$(listed 3)" 0
refused "monitor reports that a fence would fail" --force 1 on b agent monitor
refused "the fence fails, and names --force" --force 1 on b agent off c
exits "a forced fence succeeds" 0 on b pr fence 3 --all --force
check "monitor succeeds again" on b agent monitor
check "node b writes" on b writes

boot_node c
check "node c waits for an unfence" on c wait_until 20 has_states unregistered unregistered
echo "# PRGENERATION of the arbiter: $(generation quorum)"
at_least "although the arbiter lists its key" "$(registrations c quorum)" 1
fatal_on_success refused "node c cannot write" "ermitted|ermission|failed" 1 on c writes
check "node c is unfenced" on c agent on c
check "node c writes" on c writes

for node in b c; do
	check "node $node has a key on both paths" wait_until 20 has_registrations $node 2 quorum
done
acls=(b c)
power_failure
check "ACLs: node b waits" on b wait_until 20 has_states unregistered unregistered
check "ACLs: node b is unfenced" on b agent on b
equals "ACLs: LIO lists the keys of node c" "$(listed 3)" 2
check "ACLs: monitor succeeds" on b agent monitor
check "ACLs: the fence needs no force" on b agent off c
boot_node c
check "ACLs: node c waits for an unfence" on c wait_until 20 has_states unregistered unregistered
check "ACLs: node c has logged in on both paths" on c wait_until 20 eval '[ "$(sessions_up)" = 2 ]'
equals "ACLs: no key of node c has returned" "$(registrations c quorum)" 0
end_node b
end_node c
