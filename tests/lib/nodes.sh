# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs several cluster nodes on this host, each a pathd with its own directory in $work.
# Needs daemon.sh, targets.sh and reservations.sh.

# LINEs go into [reservation]. $cluster overrides the cluster ID, and $node_list is a list such as 1=a,2=b.
# With reservation=yes, every LUN is declared as a cluster disk.
start_node() { # NAME ID [LINE…]
	local node=$1 id=$2
	shift 2
	mkdir -p "$work/$node"
	[ -z "${node_list:-}" ] || tr ,= '\n ' <<<"$node_list" >"$work/$node/nodes"
	cat >"$work/$node/pathd.conf" <<-CONF
	[initiator]
	name = iqn.2026-01.org.example:$node
	[map]
	${reservation:+reservation = $reservation}
	[reservation]
	cluster-id = ${cluster:-aabbccccbbaa}
	node-id = $id
	check-interval = 1s
	$(printf '%s\n' "$@")
	CONF
	on "$node" start_pathd
	eval "pid_$node=\$pathd_pid"
}
# Starts a node without IDs and without a node list, for `pathctl node set`. LINEs go into [reservation].
start_plain_node() { # NAME [LINE…]
	mkdir -p "$work/$1"
	on "$1" start_pathd - < <(printf '%s\n' '[initiator]' "name = iqn.2026-01.org.example:$1" \
		'[reservation]' 'check-interval = 1s' "${@:2}")
	printf -v "pid_$1" %s "$pathd_pid"
}
end_node() { # NAME [SIGNAL]
	local pid="pid_$1"
	end_spawned "${!pid}" "${2:-TERM}"
}

tgt_wwid() { printf '36%031x\n' "0x$1"; } # SERIAL
# Start a tgt target with $array_portals portals (default 1). The serial number of a LUN is DIGIT, followed by its number.
start_array() { # NAME LUNS DIGIT: sets $portal_NAME, $pid_NAME and $control_NAME
	start_tgtd "${array_portals:-1}" || exit 1
	eval "portal_$1=127.0.0.1:${tgt_ports[0]} pid_$1=$tgtd_pid control_$1=$tgt_control"
	fill_array "$@"
}
restart_array() { # NAME LUNS DIGIT: the target loses all registrations, and keeps only its first portal
	local portal="portal_$1" pid="pid_$1" control="control_$1"
	end_spawned "${!pid}" KILL
	tgt_ports=("${!portal##*:}") tgt_control=${!control}
	start_tgtd 1 RESTART || exit 1
	eval "pid_$1=$tgtd_pid"
	fill_array "$@"
}
fill_array() { # logins are denied until the LUNs exist
	local i
	tgt_closed 1 "iqn.2026-01.org.example:$1"
	for i in $(seq "$2"); do
		truncate -s 1M "$work/$1-$i"
		tgt_lun 1 "$i" "$work/$1-$i" 512 "$3$i"
	done
	tgt_open 1
}
log_in_to() { # ARRAY: log the current node in; select the node with `on`
	local portal="portal_$1"
	ctl portal add "${!portal}" >/dev/null && ctl login "iqn.2026-01.org.example:$1" >/dev/null
}
