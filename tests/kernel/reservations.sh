# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs several cluster nodes on LIO LUNs in one guest. Source this file after lib.sh. Node a is the pathd of
# initiators.sh and uses the kernel data plane. The other nodes use the engine, which needs only TCP.
#
#   start_a [LINE…]             starts node a with ID 1; each LINE is added to its [reservation] section
#   start_node NAME ID [LINE…]  starts another node; end_node NAME [SIGNAL] stops it
#   power_off NODE              stops a node without any SCSI command; boot_node NODE starts it with a new boot ID
#   attach [LOGIN-OPTION…]      logs in persistently to all portals of the target
#   on NAME COMMAND…            runs COMMAND against that node's daemon; node a is the default
#   find_map_of DISK PATHS      sets $map to the map of DISK, and checks its number of active paths
#   join_disk DISK [NODE…]      waits for the map of DISK and joins it, on the current node or on each NODE
#   generation [DISK]           prints PRGENERATION, as reported by the target
#   registrations NAME [DISK]   prints the number of a node's registrations, as reported by the target
#   nodes_with_keys [DISK]      prints the IDs of the nodes that have a key, as reported by the target
#   agent ACTION [NODE [OPTION…]]   runs fence_pathd on the current node; its luns= is $shared, which
#                               join_disk extends
#   write_to DISK               writes one block through the current node's map; cannot_write NAME NODE DISK
# A LUN is reserved when all nodes of $node_list have joined it. The default is 1=a,2=b; if it is empty,
# the list is left to `pathctl node set`. With reservation=yes, a map fails I/O until its node has joined it.

. "$PATHD_SOURCE/tests/lib/reservations.sh"
load_modules sg
shared=''

node_conf() { # NAME ID [LINE…]
	local node=$1 id=$2
	shift 2
	cat <<-CONF
	[initiator]
	name = iqn.2026-01.org.example:$node
	[map]
	policy = round-robin
	${reservation:+reservation = $reservation}
	[claim]
	transports = iscsi
	[reservation]
	cluster-id = ${cluster:-aabbccccbbaa}
	node-id = $id
	check-interval = 1s
	$(printf '%s\n' "$@")
	CONF
}
write_node_list() { # DIRECTORY
	local list=${node_list-1=a,2=b}
	[ -z "$list" ] || tr ,= '\n ' <<<"$list" >"$1/nodes"
}
start_a() { # [LINE…]
	node_conf a 1 "$@" >"$work/pathd.conf"
	write_node_list "$work"
	start_pathd
}
attach() { # [LOGIN-OPTION…]: uses all portals; an unresponsive portal is retried
	log_in 1 --persistent "$@" >"$work/login.log" 2>&1 || :
}
start_node() { # NAME ID [LINE…]
	local directory=$work/$1 node=$1
	mkdir -p "$directory"
	node_conf "$@" >"$directory/pathd.conf"
	write_node_list "$directory"
	spawn "$node.log" "$scenario_build/pathd/pathd" --plane engine \
		--config "$directory/pathd.conf" --run-dir "$directory/run" --state-dir "$directory/state"
	eval "pid_$node=\$spawned"
	on "$node" wait_until 60 ctl status || not_ok "node $node starts" "$(tail -1 "$work/$node.log")"
}
boot_node() { # NODE: starts a stopped node as after a reboot
	local directory=$work/$1
	[ "$1" != a ] || { boot_a; return; }
	rm -rf "$directory/run"
	cat /proc/sys/kernel/random/uuid >"$directory/boot_id"
	spawn "$1.log" unshare --mount sh -c 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"' \
		"$directory/boot_id" "$scenario_build/pathd/pathd" --plane engine --config "$directory/pathd.conf" \
		--run-dir "$directory/run" --state-dir "$directory/state"
	printf -v "pid_$1" %s "$spawned"
	check "node $1 boots" on "$1" wait_until 60 ctl status || exit
}
end_node() { # NAME [SIGNAL]
	local pid="pid_$1"
	kill "-${2:-TERM}" "${!pid}"
	wait "${!pid}" 2>/dev/null
}
boot_a() {
	rm -rf "$pathd_run"
	change_boot_id
	start_pathd
}
change_boot_id() {
	umount /proc/sys/kernel/random/boot_id 2>/dev/null
	cat /proc/sys/kernel/random/uuid >"$work/boot_id"
	mount --bind "$work/boot_id" /proc/sys/kernel/random/boot_id
}
# The guest's kernel outlives node a, so its maps and sessions are removed. Close the maps first.
power_off() { # NODE
	local name
	[ "$1" = a ] || { end_node "$1" KILL; return 0; }
	{
		for name in $(dmsetup ls --target multipath | awk '$1 != "No" { print $1 }'); do
			dmsetup message "$name" 0 fail_if_no_path
		done
		[ -n "${iscsid_pid:-}" ] || ctl logout --all --force
		kill_pathd
		dmsetup remove_all
		[ -z "${iscsid_pid:-}" ] || iscsiadm -m node -U all
	} >&2
	check "node a is off" wait_until 10 eval '[ -z "$(kernel_sessions)" ]' || exit
}
reboot_node() { power_off "$1" && boot_node "$1"; } # NODE
# Like on, but also for node a.
at() { if [ "$1" = a ]; then "${@:2}"; else on "$@"; fi; } # NODE COMMAND…

find_map_of() { # DISK PATHS: sets $map, and succeeds if it has that many active paths
	map=$(ctl map list --json | jq -r ".maps[] | select(.serial == \"serial-$1\") | .name")
	has_active "$map" "$2" && [ -b "/dev/mapper/$map" ]
}
join_disk() { # DISK [NODE…]
	local node wwid
	if [ $# -gt 1 ]; then
		for node in "${@:2}"; do at "$node" join_disk "$1"; done
		return
	fi
	wwid=$(lio_wwid "$1")
	[[ $shared == *$wwid* ]] || shared+=$wwid,
	wait_until 6 ctl map show "$wwid"
	check "$1 becomes a cluster disk" pr join "$wwid" || exit
}
generation() { # [DISK]
	local value
	read -r value <"$lio/core/fileio_0/${1:-one}/pr/res_pr_generation"
	echo $((value))
}
registrations() { # NAME [DISK]
	local line count=0
	while read -r line; do
		[[ $line != *":$1,i,"* ]] || count=$((count + 1))
	done <"$lio/core/fileio_0/${2:-one}/pr/res_pr_registered_i_pts"
	echo $count
}
has_registrations() { [ "$(registrations "$1" "${3:-one}")" = "$2" ]; } # NAME N [DISK]
nodes_with_keys() { # [DISK]
	sed -n 's/.*Key: 0xaabbccccbbaa0*\([0-9a-f]*\).*/\1/p' "$lio"/core/*_0/"${1:-one}"/pr/res_pr_registered_i_pts | sort -u | xargs
}
has_states() { [ "$(pr status --json | jq -r '[.reservations[].state] | join(" ")')" = "$*" ]; } # STATE…: one for each map
agent() { # ACTION [NODE [OPTION…]]
	"$scenario_build/tools/fence_pathd" --socket="$pathd_run/pathd.sock" --nodes="$work/nodes" --action="$1" \
		--luns="$shared" ${2:+--plug="$2"} "${@:3}"
}

# Issues N direct writes of 4 KiB to $map, starting at offset 1 MiB.
write() { # [N]
	timeout 30 dd if=/dev/zero "of=/dev/mapper/$map" bs=4k seek=256 count="${1:-1}" oflag=direct \
		conv=notrunc,nocreat # do not create a regular file if udev has not created the link yet
}
write_to() { # DISK|WWID
	local map wwid=$1
	[[ $1 == 3* ]] || wwid=$(lio_wwid "$1")
	map=$(map_field "$wwid" name)
	if [ "$pathd_run" = /run/pathd ]; then
		write
	else
		timeout 30 qemu-io -f raw -c "write -P 34 1M 4k" "nbd+unix:///?socket=$pathd_run/nbd/$map.sock"
	fi
}
# A write that is queued ends with status 124, and so fails the check.
cannot_write() { fatal_on_success refused "$1" "rror|exchange|failed|ermi" 1 at "$2" write_to "$3"; } # NAME NODE DISK|WWID
