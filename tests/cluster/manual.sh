#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs the examples of pathd-cluster(7): runs each command on the node that its prompt
# names, and compares the output with the man page.
. "$(dirname "$0")/lib.sh" "$@"
page=$cluster_lib/../../docs/man/pathd-cluster.7

# Prints the examples of a section as rendered, with this test's addresses and an empty line after each.
examples_of() { # SECTION
	sed -n "/^\.SH $1\$/,/^\.SH /p" "$page" | sed -n '/^\.nf$/,/^\.fi$/p' |
		sed -E -e '/^\.nf$/d; s/^\.fi$//; s/\\-/-/g; s/\\e/\\/g' \
			-e 's/192\.0\.2\.10/10.0.1.2/; s/198\.51\.100\.10/10.0.2.2/; s/org\.example:vol0/org.example:test/' \
			-e "s/36001405f3a1c9e07b2d4856a90c1d7e4/$wwid/"
}
run_examples() { # SECTION
	local line prompt='' command shown=() count=0
	while IFS= read -r line; do
		if [[ $line =~ ^[a-z]+"# " ]]; then
			[ -z "$prompt" ] || try
			prompt=${line%%"# "*} command=${line#*"# "} shown=()
		elif [ -n "$line" ]; then
			shown+=("$line")
		else
			try
			prompt=''
		fi
	done < <(examples_of "$1")
	at_least "$1: the section contains commands" $count 1
}
try() { # runs the command that run_examples read last
	local node where=("$prompt")
	[ "$prompt" != each ] || where=("${nodes[@]}")
	count=$((count + 1))
	for node in "${where[@]}"; do
		[ -z "${boots[$node]:-}" ] || finish_reboot "$node"
		guest_send "${guest_of[$node]}" eval "$command 2>&1"
	done
	for node in "${where[@]}"; do
		check "$node# $command" output_matches "${guest_of[$node]}"
	done
}
# Checks that the output contains the lines of the example in order, ignoring other lines and times of day.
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
plain() { tr -s ' ' | sed -E 's/[0-9]{2}:[0-9]{2}$/14:02/; s/since [0-9:]{8}/since 14:02:11/'; }

start_guest target 2 one-disk
declare -A guest_of=() boots=()
nodes=(alpha beta gamma)
number=11
for name in "${nodes[@]}"; do
	start_guest "$name" $((number++)) reader
	guest_of[$name]=$name
done
for name in target "${nodes[@]}"; do
	check "guest $name boots" guest_reply "$name" || exit
done
for name in "${nodes[@]}"; do
	on "$name" set_host_name "$name"
done
wwid=$(on target lio_wwid one)
run_examples "SETTING UP A CLUSTER"

# The node's last action has reached the target's disk. It rejoins when the man page next uses it.
kill_guest gamma
start_guest gamma 13 reader
boots[gamma]=yes
finish_reboot() { # NODE: finishes its reboot and starts pathd, as if the service were enabled
	check "guest $1 boots again" guest_reply "$1"
	unset "boots[$1]"
	on "$1" set_host_name "$1"
	on "$1" systemctl
	check "$1 restores both sessions" on "$1" wait_until 60 has_both_sessions
}
run_examples "FENCING A FAILED NODE"

check "beta is replaced by the new host delta" on beta become_new_host delta
guest_of[delta]=beta
nodes=(alpha gamma delta)
run_examples "REPLACING A NODE"
run_examples "CHANGING IDS OR THE ARBITER"

check "the target presents a second LUN" on target add_second_lun
for name in alpha delta; do
	check "$name joins the second LUN" on "${guest_of[$name]}" join_archive
done
check "gamma moves to another cluster" on gamma become_foreign_node omega
guest_of[omega]=gamma
nodes=(alpha delta)
run_examples "MOVING A LUN TO ANOTHER CLUSTER"
end_guests
