# SPDX-License-Identifier: LGPL-2.1-or-later
# Functions for fencing scenarios with several nodes and LUNs on this host. Needs scenarios/lib.sh.
# A LUN is identified by the last two digits of its WWID, which for start_array are its serial number.
. "$(dirname "${BASH_SOURCE[0]}")/reservations.sh"
. "$(dirname "${BASH_SOURCE[0]}")/nodes.sh"
needs jq qemu-io tgtd
node_list=${node_list-1=a,2=b}

# ---- nodes ----

# The agent uses the node list of NODE, unless $work/nodes exists. $power_timeout limits the action.
# Its luns= is $shared, or else the LUNs that NODE has joined with join_luns.
declare -A joined_wwids=()
agent() { # NODE ACTION [OTHER-NODE]
	local nodes=$work/nodes
	[ -e "$nodes" ] || nodes=$work/$1/nodes
	"$scenario_build/tools/fence_pathd" --socket="$work/$1/run/pathd.sock" --nodes="$nodes" \
		--luns="${shared:-${joined_wwids[$1]:-}}" --action="$2" ${3:+--plug="$3"} ${power_timeout:+--power-timeout="$power_timeout"}
}
share() { # LUN…: sets $shared to these LUNs of start_array
	local lun
	shared=''
	for lun; do shared+=$(tgt_wwid "$lun"),; done
}
node_log_in() { # NODE ARRAY [PORT]: logs in persistently, by default to the array's own portal
	local portal="portal_$2"
	on "$1" ctl login "iqn.2026-01.org.example:$2" --no-discovery --persistent \
		--portal "127.0.0.1:${3:-${!portal##*:}}" >>"$work/login.log" 2>&1
}
# Starts the daemon of a stopped node as after a reboot: with a new boot ID and an empty run directory.
boot_node() { # NODE
	local directory=$work/$1
	rm -rf "$directory/run"
	cat /proc/sys/kernel/random/uuid >"$directory/boot_id"
	resume_node "$1"
}
resume_node() { # NODE: restarts the daemon of a node that boot_node has started, without another boot
	local directory=$work/$1
	spawn "$1/pathd.log" unshare --mount sh -c 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"' \
		"$directory/boot_id" "$scenario_build/pathd/pathd" "${pathd_options[@]}" \
		--config "$directory/pathd.conf" --run-dir "$directory/run" --state-dir "$directory/state"
	printf -v "pid_$1" %s "$spawned"
	on "$1" wait_until 6 ctl status || { not_ok "node $1 boots" "$(tail -1 "$directory/pathd.log")"; exit 1; }
}
reboot_node() { end_node "$1" KILL; boot_node "$1"; } # NODE
return_node() { # NODE: what the watchdog and the cluster manager do with a fenced node
	reboot_node "$1"
	check "node $1 is unfenced after a reboot" agent "$1" on "$1" || exit
}
unfence_now() { on "$1" pr unfence --without-reboot; } # NODE
watchdog() { # NODE
	PATHD_SOCKET=$work/$1/run/pathd.sock PATH=$scenario_build/tools:$PATH \
		sh "$(dirname "${BASH_SOURCE[0]}")/../../tools/cluster/watchdog/pathd_check"
}
needs_reboots() {
	unshare --mount true 2>/dev/null && return
	echo "skip $(basename "$0" .sh): a mount namespace"
	exit 77
}
end_nodes() { # NODE…: checks that each daemon shuts down cleanly
	local node pid
	for node in "$@"; do
		pid="pid_$node"
		pathd_pid=${!pid}
		on "$node" end_pathd
	done
}

# ---- state ----

lun_query() { # NODE LUN FILTER
	on "$1" ctl pr status --json | jq -r --arg lun "$2" ".reservations[] | select(.wwid | endswith(\$lun)) | $3"
}
map_of() { lun_query "$1" "$2" .map; } # NODE LUN
has_state() { # NODE STATE LUN…
	on "$1" ctl pr status --json | jq -e --arg state "$2" \
		'$ARGS.positional - [.reservations[] | select(.state == $state) | .wwid[-2:]] == []' --args "${@:3}"
}
reaches() { # NODE STATE LUN…: waits for that state
	wait_until 3 has_state "$@" && return
	on "$1" ctl pr status --json | jq -r '.reservations[] | "\(.wwid[-2:]): \(.state) (\(.reason))"'
	return 1
}
has_map() { [ -n "$(map_of "$1" "$2")" ]; } # NODE LUN
join_luns() { # NODE LUN…: makes them cluster disks of NODE
	local lun maps=()
	for lun in "${@:2}"; do
		wait_until 3 has_map "$1" "$lun"
		maps+=("$(lun_query "$1" "$lun" .wwid)")
		joined_wwids[$1]+=${maps[-1]},
	done
	check "node $1 joins LUN ${*:2}" on "$1" pr join "${maps[@]}" || exit
}
# Prints the IDs of the nodes that are registered on a reserved LUN, as NODE has last read them.
nodes_on() { lun_query "$1" "$2" 'select(.type | test("exclusive")) | [.keys[].node] | sort | join(" ")'; } # NODE LUN
has_nodes() { [ "$(nodes_on "$1" "$2")" = "$3" ]; } # NODE LUN IDS
reread_nodes_on() { # NODE LUN
	on "$1" pr status "$(map_of "$1" "$2")" >/dev/null 2>&1
	nodes_on "$1" "$2"
}
# Prints the node ID of each key, or "none". It reads the LUN, which need not be a cluster disk or reserved.
keys_on() { # NODE LUN
	local keys
	keys=$(on "$1" persist -i -k "$(map_of "$1" "$2")") || return
	grep -oP '^\s+0x[0-9a-f]*\K[0-9a-f]{4}$' <<<"$keys" | sed 's/^0*//' | sort -u | xargs | grep . || echo none
}
persist() { PATHD_SOCKET=$pathd_run/pathd.sock "$scenario_build/tools/pathd-mpathpersist" "$@"; } # OPTION…: use it with `on`
has_sessions() { [ "$(on "$1" sessions_up)" = "$2" ]; } # NODE COUNT

# ---- I/O ----

# After a boot, a map gets its socket only when its paths have been checked.
lun_io() { # NODE LUN QEMU-IO-COMMAND
	local uri
	uri=$(on "$1" uri "$(map_of "$1" "$2")")
	wait_until 3 test -S "${uri#*=}" && timeout 60 qemu-io -f raw -c "$3" "$uri"
}
writes() { lun_io "$1" "$2" "write -P ${3:-17} 0 4k"; } # NODE LUN [PATTERN]
cannot_write() { fatal_on_success refused "$1" "not permitted|ermission|failed" 1 writes "$2" "$3" 255; } # NAME NODE LUN
has_client() { [ "$(on "$1" map_field "$(map_of "$1" "$2")" stats.clients)" -gt 0 ]; } # NODE LUN
start_user() { # NODE LUN: sets $spawned
	lun_io "$1" "$2" length >/dev/null 2>&1
	spawn user.log qemu-io -f raw -c "sleep 600000" "$(on "$1" uri "$(map_of "$1" "$2")")"
	wait_until 3 has_client "$@"
}
has_queued() { [ "$(on "$1" map_field "$(map_of "$1" "$2")" stats.queued)" -gt 0 ]; } # NODE LUN

# ---- the scripted target ----

scripted_lun() { # IDENTITY: prints the last two digits of its WWID
	(cd "$targets_source/scripted" && python3 -Bc 'import scsi, sys; print(scsi.designator(sys.argv[1]).hex()[-2:])' "$1")
}
scripted_keys() { scripted keys "$1" | grep -oP 'nodes=\K\S*'; } # LUN-NUMBER: prints the node ID of each registration
