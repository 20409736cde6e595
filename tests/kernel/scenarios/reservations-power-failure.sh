#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# LIO restarts. By default it loses all keys, and the node that returns fences the one that stays off.
# With explicit ACLs and `aptpl = yes`, it preserves the keys and a fence.
# With the argument "rebranded", LIO has the IDs of another vendor, and only the default is tested.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
traffic_iops=10

variant=${1:-} acls=()
if [ "$variant" = rebranded ]; then
	eval "original_$(declare -f lio_wwid)"
	lio_wwid() { original_lio_wwid "$1" | sed s/^36001405/3600a0b1/; }
fi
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
# Loads the APTPL records that LIO has saved, as targetcli does.
array_start() {
	local disk line record k node
	for k in 1 2; do fault refuse on $k; done
	for disk in a1 one; do
		lio_disk "$disk" 64
		if [ "$variant" = rebranded ]; then
			echo EXAMPLE >"$lio/core/fileio_0/$disk/wwn/vendor_id"
			echo 0x00a0b1 >"$lio/core/fileio_0/$disk/wwn/company_id"
		fi
		[ -f "/etc/target/pr/aptpl_serial-$disk" ] || continue
		while read -r line; do
			case $line in
			PR_REG_START*) record='' ;;
			PR_REG_END*) echo -n "${record%,}" >"$lio/core/fileio_0/$disk/pr/res_aptpl_metadata" ;;
			*) record+=$line, ;;
			esac
		done < <(perl -0 -ne 'chomp; print; exit' "/etc/target/pr/aptpl_serial-$disk")
	done
	lio_target "$iqn" 2 a1 one
	for node in "${acls[@]}"; do add_acl "$node"; done
	for k in 1 2; do fault refuse off $k; done
}
array_stop() {
	local k
	for k in 1 2; do
		fault refuse on $k
		fault disabled on $k
	done
	if [ ${#acls[@]} -gt 0 ]; then
		rm "$lio"/iscsi/*/tpgt_*/acls/*/lun_*/lun
		rmdir "$lio"/iscsi/*/tpgt_*/acls/*/lun_* "$lio"/iscsi/*/tpgt_*/acls/*
	fi
	lio_end
}
power_failure() { # [NODE…]: the array returns with ACLs for these nodes
	settle
	power_off a
	power_off b
	array_stop
	acls=("$@")
	array_start
}
all_keys() { echo "$(nodes_with_keys a1), $(nodes_with_keys)"; }
b_stays_out() { # CASE
	check "$1: node b logs in" on b wait_until 6 eval '[ "$(sessions_up)" = 2 ]'
	check "$1: node b waits for an unfence" on b wait_until 6 has_states unregistered unregistered
	check "$1: node b has its exports" wait_until 3 test -S "$work/b/run/nbd/mpath0.sock" -a -S "$work/b/run/nbd/mpath1.sock"
	cannot_write "$1: node b cannot write" b one
	equals "$1: only node a has keys" "$(all_keys)" "1, 1"
}

network 2
start_udev
array_start
start_a
attach
start_node b 2
on b attach
for disk in a1 one; do join_disk $disk a b; done

# ---- without ACLs ----

power_failure
boot_node a
check "node a waits for an unfence" wait_until 6 has_states unregistered unregistered
check "status names the command" eval 'ctl status | grep "pathctl pr unfence"'
check "node a is unfenced" agent on a
check "its maps can be opened at once" dd if=/dev/mapper/mpath0 of=/dev/mapper/mpath1 bs=4k count=1 \
	iflag=direct oflag=direct conv=nocreat
check "node a fences node b" agent off b
check "monitor succeeds" agent monitor
check "node a writes" wait_until 3 write_to one
boot_node b
b_stays_out "no ACLs"
check "node b is unfenced" on b agent on b
check "node b writes" on b wait_until 3 write_to one
[ -z "$variant" ] || { end_node b; exit; }

# ---- with ACLs; the setting of one node reaches joined disks, and survives a reconnect of each node ----

power_failure a b
for node in a b; do
	boot_node $node
	check "ACLs: node $node is unfenced" at $node agent on $node
done
echo "aptpl = yes" >>"$work/pathd.conf"
check "ACLs: node a sets aptpl" ctl reload
for node in a b; do
	at $node eval 'ctl session drop "$(ctl session list --json | jq -r ".sessions[0].id")"' >&2
	nap 3
done
check "ACLs: node a has both paths" wait_until 6 find_map_of one 2
equals "ACLs: APTPL is active" "$(sort -u "$lio"/core/fileio_0/*/pr/res_aptpl_active)" "APTPL Bit Status: Activated"

check "background I/O starts" start_traffic 600
power_off b
array_stop
array_start
check "ACLs: both paths return" wait_until 6 eval 'has_registered 2 && has_active "$map" 2'
check "ACLs: I/O completes after the restart" io_completes
stop_traffic "no I/O error"
equals "ACLs: LIO lists the keys of the dead node" "$(all_keys)" "1 2, 1 2"
check "ACLs: monitor succeeds" agent monitor
check "ACLs: node a fences node b" agent off b
array_stop
array_start
boot_node b
b_stays_out ACLs
check "ACLs: node a writes after the second restart" write 20
end_node b
