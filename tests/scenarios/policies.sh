#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests every policy under verified I/O. Settings must persist, and invalid settings must be rejected.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd fio jq

truncate -s 128M "$work/disk.img"
start_tgtd 4 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" && start_proxy "${tgt_ports[@]}" || exit 1
start_pathd
check "login creates a map" attach "${proxy_ports[@]}" --persistent
equals "the default is least-queue-depth" "$(map_field "$map" policy)" least-queue-depth
path() { ctl map show "$map" --json | jq -r ".paths | sort_by(.session) | .[$1].name"; }
a=$(path 0) b=$(path 1) c=$(path 2) d=$(path 3)
io_count() { # PATH: I/Os so far
	ctl map show "$map" --json | jq ".paths[] | select(.name == \"$1\") | .stats.reads + .stats.writes"
}
io_on() { # PATH: I/Os within half a second
	local before
	before=$(io_count "$1")
	sleep 0.5
	echo $(($(io_count "$1") - before))
}
# I/O that was in flight during a policy change may complete later, so retry these conditions until they hold.
is_idle() { [ "$(io_on "$1")" -eq 0 ]; } # PATH
handles_io() { [ "$(io_on "$1")" -gt 0 ]; } # PATH
only() { # NAME PATH: all I/O goes over that path
	local name=$1 path=$2 other
	for other in "$a" "$b" "$c" "$d"; do
		if [ "$other" = "$path" ] && ! wait_until 1 handles_io "$other"; then
			not_ok "$name" "$other handles no I/O"
			return
		elif [ "$other" != "$path" ] && ! wait_until 1 is_idle "$other"; then
			not_ok "$name" "$other also handles I/O"
			return
		fi
	done
	ok "$name"
}
all_handle_io() { # NAME PATH…
	local name=$1 path
	shift
	for path; do
		if ! wait_until 1 handles_io "$path"; then
			not_ok "$name" "$path handles no I/O"
			return
		fi
	done
	ok "$name"
}
traffic_iops=500 start_traffic 900 || exit 1
all_handle_io "least-queue-depth uses all paths" "$a" "$b" "$c" "$d"
for policy in round-robin least-blocks least-delay failover round-robin-subset weighted-paths least-queue-depth; do
	check "set $policy under I/O" ctl policy set "$map" $policy
	equals "the policy is $policy" "$(map_field "$map" policy)" $policy
done
check "set failover with a preferred path" ctl policy set "$map" failover --preferred "$c"
only "the preferred path handles all I/O" "$c"
check "path fail succeeds on the preferred path" ctl path fail "$c"
equals "the failed path is in state admin-failed" "$(ctl map show "$map" --json | jq -r ".paths[] | select(.name == \"$c\") | .state")" admin-failed
check "the failed path handles no I/O" wait_until 1 is_idle "$c"
check "path reinstate succeeds" ctl path reinstate "$c"
check "the reinstated path is usable" wait_until 3 has_usable "$map" 4
only "I/O fails back to the reinstated path" "$c"
check "set weighted-paths with weights" ctl policy set "$map" weighted-paths --weight "$a=30" --weight "$b=10" --weight "$c=20" --weight "$d=4294967295"
only "the path with the lowest weight handles all I/O" "$b"
check "set round-robin-subset with roles" ctl policy set "$map" round-robin-subset --primary "$a" --primary "$b" --standby "$c" --standby "$d"
all_handle_io "the primary paths handle I/O" "$a" "$b"
check "the first standby path is idle" wait_until 1 is_idle "$c"
check "the second standby path is idle" wait_until 1 is_idle "$d"
stop_traffic "no I/O error during the policy changes"

refused "an unknown policy is rejected with the allowed values" "round-robin.*least-blocks|allowed" 1 ctl policy set "$map" fastest
refused "an unknown path is rejected" "9:9" 1 ctl policy set "$map" failover --preferred 9:9
fails_with "a path specified twice is rejected" "bad-policy:$a" ctl policy set "$map" weighted-paths --weight "$a=1" --weight "$a=2"
fails_with "two primary paths are rejected for failover" "bad-policy:$b.*$a" ctl policy set "$map" failover --primary "$a" --primary "$b"
refused "a policy with only standby paths is rejected" "primary" 1 ctl policy set "$map" round-robin-subset --standby "$a" --standby "$b" --standby "$c" --standby "$d"
equals "rejected settings leave the policy unchanged" "$(map_field "$map" policy)" round-robin-subset
end_pathd
start_pathd
check "the paths are restored after a restart" wait_until 8 has_usable "$map" 4
equals "the policy persists across a restart" "$(map_field "$map" policy)" round-robin-subset
equals "the path roles persist across a restart" "$(ctl map show "$map" --json | jq -r '[.paths[] | .role] | sort | join(" ")')" "primary primary standby standby"
check "policy set default succeeds" ctl policy set "$map" default
equals "policy set default restores the default" "$(map_field "$map" policy)" least-queue-depth

proxy p0 delay 150 >/dev/null
slow=$(ctl map show "$map" --json | jq -r ".paths[] | select(.portal | endswith(\":${proxy_ports[0]}\")) | .name")
before=$(io_count "$slow")
check "200 reads at queue depth 1 succeed" fio --name=reads --ioengine=nbd --uri="$(uri "$map")" --rw=randread --bs=4k \
	--size=64M --number_ios=200
at_most "a slow path handles at most half of its even share of the 200 reads" $(($(io_count "$slow") - before)) 25
