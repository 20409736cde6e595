# SPDX-License-Identifier: LGPL-2.1-or-later
# Fixture for fencing cases: several pathd daemons on the host. The nodes a, b and c are called
# alpha, beta and gamma in the list of nodes.
. "$(dirname "${BASH_SOURCE[0]}")/host.sh"
. "$PATHD_SOURCE/tests/lib/reservations.sh"
. "$PATHD_SOURCE/tests/lib/nodes.sh"
export PATH=$scenario_build/tools:$PATH
printf '1 alpha\n2 beta\n3 gamma\n' >"$work/nodes"

agent() { # NODE ACTION [NODE-NAME]
	fence_pathd --socket="$work/$1/run/pathd.sock" --nodes="$work/nodes" --action="$2" ${3:+--plug="$3"} >&2
}
node_log_in() { # NODE ARRAY [PORTAL]
	local portal="portal_$2"
	on "$1" ctl login "iqn.2026-01.org.example:$2" --no-discovery --portal "${3:-${!portal}}" --persistent
}
# Starts the daemon of a stopped node as after a reboot: a new boot ID and an empty run directory.
boot_node() { # NODE
	local directory=$work/$1
	rm -rf "$directory/run"
	cat /proc/sys/kernel/random/uuid >"$directory/boot_id"
	spawn "$1/pathd.log" unshare --mount sh -c 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"' \
		"$directory/boot_id" "$scenario_build/pathd/pathd" "${pathd_options[@]}" \
		--config "$directory/pathd.conf" --run-dir "$directory/run" --state-dir "$directory/state"
	printf -v "pid_$1" %s "$spawned"
	setup on "$1" wait_until 3 ctl status
}

map_of() { # NODE SERIAL
	on "$1" ctl map list --json | jq -r --arg serial "$2" '.maps[] | select(.serial == $serial) | .name'
}
# The reservation states of a node's LUNs, such as "joined fenced".
states() { on "$1" ctl pr status --json | jq -r '[.reservations[].state] | sort | join(" ")'; } # NODE
has_states() { [ "$(states "$1")" = "$2" ]; } # NODE STATES
wait_states() { setup within 40 has_states "$@"; } # NODE STATES
# Prints yes if a write through the node's map succeeds, and otherwise no.
can_write() { # NODE SERIAL
	local map
	setup on "$1" ctl status >/dev/null
	map=$(map_of "$1" "$2")
	if [ -n "$map" ] && on "$1" io_succeeds 5 "write 0 4k"; then echo yes; else echo no; fi
}
# Checks that a fence which reported success has stopped the writes of beta.
expect_beta_fenced() { # FENCE-EXIT-STATUS SERIAL
	[ "$1" != 0 ] || expect fenced-node-writes "$(can_write b "$2")" no
}
