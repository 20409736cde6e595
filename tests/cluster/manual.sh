#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs the procedures of docs/howto/cluster.md and the examples of pathd-cluster(7), each command on the node
# that the text names. Compares the output with the text, and checks the keys on the target.
. "$(dirname "$0")/lib.sh" "$@"
docs=$cluster_lib/../../docs

# These two print "NODE# COMMAND", the expected output, and an empty line after each example.
man_page() { # SECTION
	sed -n "/^\.SH $1\$/,/^\.SH /p" "$docs/man/pathd-cluster.7" | sed -n '/^\.nf$/,/^\.fi$/p' |
		sed -E '/^\.nf$/d; s/^\.fi$//; s/\\-/-/g; s/\\e/\\/g'
}
guide() { # SECTION
	sed -nE "/^#+ $1\$/,/^#+ /s/^ *//p" "$docs/howto/cluster.md" | sed '/^```ini/,/^```/d' | sed -n '/^```/,/^```/p' |
		sed -E '/^```|^apt /d; s/# on every node$/# on each/; s/^(.*[^ ]) +# on (\w+)$/\2# \1/'
	echo
}
login_steps() { guide "Setting up" | sed '/pathctl login/q' && echo; }
with_own_addresses() {
	sed -e 's/192\.0\.2\.10/10.0.1.2/; s/198\.51\.100\.10/10.0.2.2/; s/org\.example:vol0/org.example:test/' \
		-e "s/36001405f3a1c9e07b2d4856a90c1d7e4/$wwid/; s/36001405b8d27c4e91a05f3d6c8e2a47b/$second_wwid/"
}
run_examples() { # FUNCTION [SECTION]
	local line prompt='' command shown=() count=0
	while IFS= read -r line; do
		if [[ $line =~ ^[a-z]+"# " ]]; then
			[ -z "$prompt" ] || try
			prompt=${line%%"# "*} command=${line#*"# "} shown=()
		elif [ -n "$line" ]; then
			shown+=("$line")
		else
			[ -z "$prompt" ] || try
			prompt=''
		fi
	done < <("$@" | with_own_addresses)
	at_least "${2:-$1}: the section contains commands" $count 1
}
try() { # runs the command that run_examples read last
	local node where=("$prompt")
	[ "$prompt" != each ] || where=("${nodes[@]}")
	count=$((count + 1))
	for node in "${where[@]}"; do
		[ -z "${boots[$node]:-}" ] || finish_reboot "$node"
		guest_send "$node" eval "$command 2>&1"
	done
	for node in "${where[@]}"; do
		check "$node# $command" output_matches "$node"
	done
}
# Checks that the output contains the lines of the example in order, ignoring other lines.
# Status queries are retried, because they may run too early.
output_matches() { # GUEST
	local output status end=$((SECONDS + 30))
	output=$(guest_reply "$1")
	status=$?
	while ! shows "$output"; do
		if [[ ! $command =~ ^pathctl\ (status|pr\ (status|keys)) ]] || [ $SECONDS -ge $end ]; then
			echo "expected '${shown[*]}' in: $output"
			return 1
		fi
		output=$(on "$1" eval "$command 2>&1")
	done
	[ $status -eq 0 ] || [ ${#shown[@]} -gt 0 ] || { echo "exit status $status: $output"; return 1; }
}
shows() { # OUTPUT
	local output line
	output=$(plain <<<"$1")
	for line in "${shown[@]}"; do
		line=$(plain <<<"$line")
		[[ $output == *"$line"* ]] || return
		output=${output#*"$line"}
	done
}
plain() { tr -s ' '; }
has_keys() { equals "$1: the target has the keys" "$(on target keys_of "${3:-one}")" "$2"; } # CASE KEYS [DISK]
procedure() { # SECTION KEYS [DISK]
	local node
	run_examples guide "$1"
	has_keys "$@"
	for node in "${nodes[@]}"; do exits "$1: pr verify succeeds on $node" 0 "$node" pr verify; done
}
prepare_host() { # NODE
	local nodes=("$1")
	run_examples login_steps
}
finish_reboot() { # NODE: finishes its reboot and starts pathd, as if the service were enabled
	check "guest $1 boots again" guest_reply "$1"
	unset "boots[$1]"
	on "$1" set_host_name "$1"
	on "$1" systemctl
	check "$1 restores both sessions" on "$1" wait_until 60 has_both_sessions
}

start_guest target 2 one-disk
declare -A boots=()
number=11
for name in alpha beta gamma; do start_guest $name $((number++)) reader; done
for name in target alpha beta gamma; do
	check "guest $name boots" guest_reply $name || exit
done
for name in alpha beta gamma; do on $name set_host_name $name; done
wwid=$(on target lio_wwid one) second_wwid=$(on target lio_wwid two)
both="1 1 2 2 reserved"

nodes=(alpha beta)
procedure "Setting up" "$both"

prepare_host gamma
nodes=(alpha beta gamma)
procedure "Adding a node" "1 1 2 2 3 3 reserved"
kill_guest gamma
nodes=(alpha beta)
procedure "Removing a node" "$both"

check "a new host replaces beta" on beta become_new_host successor
prepare_host beta
procedure "Replacing a node" "$both"

check "the target presents a second LUN" on target add_second_lun
for name in alpha beta; do
	check "$name finds it" on $name eval 'ctl rescan --all && wait_until 6 has_paths 4'
done
procedure "Adding a LUN" "$both" two
procedure "Removing a LUN" "" two

run_examples guide "Retiring the cluster"
has_keys "Retiring the cluster" ""

run_examples man_page "SETTING UP A CLUSTER"
# The node finishes its reboot when the man page next uses it.
on beta sync
kill_guest beta
start_guest beta 12 reader
boots[beta]=yes
run_examples man_page "FENCING A FAILED NODE"
has_keys "after the unfence" "$both"

kill_guest beta
check "a host of another cluster replaces alpha" on alpha become_new_host omega
prepare_host alpha
exits "it gets its IDs" 0 alpha ctl node set --cluster-id 112233445566 --node-id 1
run_examples guide "Clearing the keys of a dead cluster"
has_keys "Clearing the keys of a dead cluster" ""
end_guests
