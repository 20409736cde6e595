# SPDX-License-Identifier: LGPL-2.1-or-later
# Helpers for scenarios with several guests (tests/kernel/boot) on a private network. Sourcing this file
# creates the network:
#   . "$(dirname "$0")/lib.sh" "$@"
#   start_guest NAME NUMBER ROLE [MIB]   boots a guest with addresses 10.0.1.NUMBER and 10.0.2.NUMBER;
#                                        ROLE is a script in this directory that the guest runs first
#   on NAME COMMAND…                     runs COMMAND in the guest; see tests/lib/guest-commands.sh for more
#   kill_guest NAME                      simulates a power loss; /share is preserved
#   end_guests                           shuts all guests down cleanly
#   start_cluster                        starts the guest target, and the nodes a, b and c, which join all three LUNs
#   exits NAME STATUS GUEST COMMAND…     checks the exit status of COMMAND
#   held_by NAME NODE:REGISTRATIONS…     checks the registrations that the target reports for each LUN
#   all_are GUEST STATE PATHS            waits until each LUN is in STATE with PATHS enabled paths
# The network, processes and directories are removed however the scenario exits.

cluster_lib=$(dirname "$(readlink -e "${BASH_SOURCE[0]}")")
kernel_tests_dir=$cluster_lib/../kernel
if [ "${PATHD_CLUSTER:-}" != yes ]; then
	# shellcheck source=tests/kernel/guard.sh
	. "$kernel_tests_dir/guard.sh"
	# Download the kernel first, because the namespace has no external network.
	linux=${PATHD_TEST_BUILD:-$cluster_lib/../../build-test}/linux${KERNEL_SUITE:+-$KERNEL_SUITE}
	KERNEL=$("$kernel_tests_dir/choose") || exit 2
	export KERNEL
	if [ "$KERNEL" = qemu ] && ! problem=$("$kernel_tests_dir/linux" "$linux" 2>&1); then
		echo "skip $(basename "$0" .sh): $(tail -n 1 <<<"$problem")"
		exit 77
	fi
	directory=$(mktemp -d "${TMPDIR:-/tmp}/pathd-cluster.XXXXXX") || exit 1
	start_guard
	echo "$directory" >&"$guard_fd"
	trap 'end_guard' EXIT
	trap 'exit 143' INT TERM HUP
	export PATHD_KERNEL_LOGS=${PATHD_KERNEL_LOGS:-${TMPDIR:-/tmp}/pathd-cluster-logs}
	# The PID namespace ends with its first process, and the network namespace with its last.
	PATHD_CLUSTER=yes TMPDIR=$directory setsid unshare --net --pid --fork --kill-child --mount-proc \
		bash "$0" "$@" {guard_fd}>&- &
	echo $! >&"$guard_fd"
	wait $!
	exit
fi
set -u
work=$TMPDIR
# shellcheck source=tests/lib/checks.sh
. "$cluster_lib/../lib/checks.sh"
# shellcheck source=tests/lib/guest-commands.sh
. "$cluster_lib/../lib/guest-commands.sh"
declare -A guest_pid=() guest_tap=()

ip link set lo up
ip link add hub type bridge
ip link set hub gso_max_segs 1 up # User-Mode Linux drops frames that exceed the MTU

wait_until() { # SECONDS COMMAND…: true when the command succeeded within that time
	local end=$((SECONDS + $1 * checks_timeout_factor))
	shift
	until "$@" >/dev/null 2>&1; do
		[ $SECONDS -lt $end ] || return 1
		sleep 0.1
	done
}
start_guest() { # NAME NUMBER ROLE [MIB]
	local name=$1 number=$2 role=$3
	ip tuntap add "tap$number" mode tap
	ip link set "tap$number" master hub up
	guest_tap[$name]=tap$number
	start_process "$name" "$kernel_tests_dir/boot" --name "$name" --mem "${4:-384}" --tap "tap$number" --input \
		--share "$work/$name" --limit "${cluster_limit:-500}" "$cluster_lib/guest" "$number" "$cluster_lib/$role"
}
start_process() { # NAME COMMAND...: COMMAND must read and answer commands as a guest does
	local name=$1 in out
	mkdir -p "$work/$name"
	rm -f "$work/$name.in" "$work/$name.out"
	mkfifo "$work/$name.in" "$work/$name.out"
	"${@:2}" <"$work/$name.in" >"$work/$name.out" 2>"$work/$name.boot" &
	guest_pid[$name]=$!
	exec {in}>"$work/$name.in" {out}<"$work/$name.out"
	# shellcheck disable=SC2004 # the arrays are associative
	guest_in[$name]=$in guest_out[$name]=$out
}
release_guest() { # NAME
	local in=${guest_in[$1]} out=${guest_out[$1]}
	exec {in}>&- {out}<&-
	unset "guest_pid[$1]"
}
kill_guest() { # NAME
	kill -TERM "${guest_pid[$1]}"
	wait "${guest_pid[$1]}"
	release_guest "$1"
	# The tap device is busy until the guest's last process has exited.
	wait_until 20 ip tuntap del "${guest_tap[$1]}" mode tap
}
# After a failed check the guests exit with status 1, which preserves their logs.
end_guests() {
	local name status=0
	[ -z "${scenario_failed:-}" ] || status=1
	for name in "${!guest_pid[@]}"; do
		guest_send "$name" exit $status
	done
	for name in "${!guest_pid[@]}"; do
		grep -E '^(not ok|fatal:) ' <&"${guest_out[$name]}" && scenario_failed=yes
		wait "${guest_pid[$name]}"
		release_guest "$name"
	done
}

# ---- the cluster ----

start_cluster() {
	local name id=0
	start_guest target 2 target
	for name in a b c; do start_guest $name $((11 + id++)) node; done
	for name in target a b c; do
		check "guest $name boots" guest_reply $name || exit
	done
	id=0
	for name in a b c; do guest_send $name start_node $name $((++id)); done
	for name in a b c; do
		check "node $name logs in" guest_reply $name
		check "node $name has no key before its join" all_are $name unregistered 0
		exits "node $name joins" 0 $name pr join --all
		check "node $name uses both paths of all three LUNs" all_are $name joined 2 || exit
	done
	held_by "the target reports the registrations of all nodes" a:2 b:2 c:2
}
exits() { # NAME STATUS GUEST COMMAND…
	local name=$1 wanted=$2 status output
	shift 2
	output=$(on "$@")
	status=$?
	checked_status=$status
	if [ $status = "$wanted" ]; then
		ok "$name"
	else
		not_ok "$name" "exit status $status instead of $wanted: ${output:0:300}"
	fi
}
all_are() { # GUEST STATE PATHS
	local found end=$((SECONDS + 60))
	# Run jq on the host, where it is much faster than in the guest.
	until found=$(on "$1" ctl pr status --json | jq -r '[.reservations[] |
			"\(.state) \([.paths[] | select(.admitted)] | length)"] | join(", ")') &&
		[ "$found" = "$2 $3, $2 $3, $2 $3" ]; do
		[ $SECONDS -lt $end ] || { echo "$found"; return 1; }
		sleep 0.2
	done
}
held_by() { # NAME NODE:REGISTRATIONS…
	local name=$1
	shift
	equals "$name" "$(on target holders)" "$*"
}
