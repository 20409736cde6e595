# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs several cluster nodes on LIO LUNs in one guest. Source this file after lib.sh. Node a is the pathd of
# initiators.sh and uses the kernel data plane. The other nodes use the engine, which needs only TCP.
#
#   start_a [LINE…]             starts node a with ID 1; each LINE is added to its configuration
#   start_node NAME ID [LINE…]  starts another node; end_node NAME [SIGNAL] stops it
#   attach [LOGIN-OPTION…]      logs in persistently to all portals of the target
#   on NAME COMMAND…            runs COMMAND against that node's daemon; node a is the default
#   find_map_of DISK PATHS      sets $map to the map of DISK, and checks its number of active paths
#   join_disk DISK              makes DISK a cluster disk
#   generation [DISK]           prints PRGENERATION, as reported by the target
#   registrations NAME [DISK]   prints the number of a node's registrations, as reported by the target
# If $arbiter is set, it is the name of the disk that the nodes use as their arbiter.
# With reservation=yes, every LUN is a cluster disk.

. "$PATHD_SOURCE/tests/lib/reservations.sh"
load_modules sg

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
	use = yes
	cluster-id = ${cluster:-aabbccccbbaa}
	node-id = $id
	check-interval = 1s
	${arbiter:+arbiter = $(lio_wwid "$arbiter")}
	$(printf '%s\n' "$@")
	CONF
}
start_a() { # [LINE…]
	node_conf a 1 "$@" >"$work/pathd.conf"
	start_pathd
}
attach() { # [LOGIN-OPTION…]: uses all portals; an unresponsive portal is retried
	log_in 1 --persistent "$@" >"$work/login.log" 2>&1 || :
}
start_node() { # NAME ID [LINE…]
	local directory=$work/$1 node=$1
	mkdir -p "$directory"
	node_conf "$@" >"$directory/pathd.conf"
	spawn "$node.log" "$scenario_build/pathd/pathd" --plane engine \
		--config "$directory/pathd.conf" --run-dir "$directory/run" --state-dir "$directory/state"
	eval "pid_$node=\$spawned"
	on "$node" wait_until 60 ctl status || not_ok "node $node starts" "$(tail -1 "$work/$node.log")"
}
boot_node() { # NODE: starts a stopped engine node as after a reboot
	local directory=$work/$1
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

find_map_of() { # DISK PATHS: sets $map, and succeeds if it has that many active paths
	map=$(ctl map list --json | jq -r ".maps[] | select(.serial == \"serial-$1\") | .name")
	has_active "$map" "$2" && [ -b "/dev/mapper/$map" ]
}
join_disk() { check "$1 becomes a cluster disk" wait_until 20 pr join "$(lio_wwid "$1")" || exit; } # DISK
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

# Issues N direct writes of 4 KiB to $map, starting at offset 1 MiB.
write() { # [N]
	timeout 30 dd if=/dev/zero "of=/dev/mapper/$map" bs=4k seek=256 count="${1:-1}" oflag=direct \
		conv=notrunc,nocreat # do not create a regular file if udev has not created the link yet
}
