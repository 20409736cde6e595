#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests every policy under verified I/O. Settings must persist, and invalid settings must be rejected.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd fio jq

truncate -s 128M "$work/disk.img"
start_tgtd 4 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" && start_proxy "${tgt_ports[@]}" || exit 1
start_pathd
check "attach" attach "${proxy_ports[@]}" --persistent
equals "the default is least-queue-depth" "$(map_field "$map" policy)" least-queue-depth
path() { ctl map show "$map" --json | jq -r ".paths | sort_by(.session) | .[$1].name"; }
a=$(path 0) b=$(path 1) c=$(path 2) d=$(path 3)
carried() { # PATH: I/Os so far
	ctl map show "$map" --json | jq ".paths[] | select(.name == \"$1\") | .stats.reads + .stats.writes"
}
io_on() { # PATH: I/Os within half a second
	local before
	before=$(carried "$1")
	sleep 0.5
	echo $(($(carried "$1") - before))
}
# I/O that was in flight during a policy change may complete later, so retry these conditions until they hold.
rests() { [ "$(io_on "$1")" -eq 0 ]; } # PATH
carries() { [ "$(io_on "$1")" -gt 0 ]; } # PATH
only() { # NAME PATH: all I/O goes over that path
	local name=$1 path=$2 other
	for other in "$a" "$b" "$c" "$d"; do
		if [ "$other" = "$path" ] && ! wait_until 1 carries "$other"; then
			not_ok "$name" "$other carries nothing"
			return
		elif [ "$other" != "$path" ] && ! wait_until 1 rests "$other"; then
			not_ok "$name" "$other carries I/O too"
			return
		fi
	done
	ok "$name"
}
all_carry() { # NAME PATH…
	local name=$1 path
	shift
	for path; do
		if ! wait_until 1 carries "$path"; then
			not_ok "$name" "$path carries nothing"
			return
		fi
	done
	ok "$name"
}
traffic_iops=500 start_traffic 900 || exit 1
all_carry "it uses all paths" "$a" "$b" "$c" "$d"
for policy in round-robin least-blocks failover round-robin-subset weighted-paths least-queue-depth; do
	check "set $policy under I/O" ctl policy set "$map" $policy
	equals "it is $policy" "$(map_field "$map" policy)" $policy
done
check "failover with a preferred path" ctl policy set "$map" failover --preferred "$c"
only "the preferred path carries all" "$c"
check "fail it by hand" ctl path fail "$c"
equals "its state says so" "$(ctl map show "$map" --json | jq -r ".paths[] | select(.name == \"$c\") | .state")" admin_failed
check "and it carries nothing" wait_until 1 rests "$c"
check "reinstate it" ctl path reinstate "$c"
check "it comes back" wait_until 3 has_usable "$map" 4
only "and takes its I/O back" "$c"
check "weighted paths" ctl policy set "$map" weighted-paths --weight "$a=30" --weight "$b=10" --weight "$c=20" --weight "$d=4294967295"
only "the lowest weight carries all" "$b"
check "round robin with subset" ctl policy set "$map" round-robin-subset --primary "$a" --primary "$b" --standby "$c" --standby "$d"
all_carry "primaries carry I/O" "$a" "$b"
check "standbys rest" wait_until 1 rests "$c"
check "both of them" wait_until 1 rests "$d"
stop_traffic "no I/O error through all of it"

refused "an unknown policy names the allowed ones" "round-robin.*least-blocks|allowed" 1 ctl policy set "$map" fastest
refused "an unknown path" "9:9" 1 ctl policy set "$map" failover --preferred 9:9
fails_with "a path named twice" "bad-policy:$a" ctl policy set "$map" weighted-paths --weight "$a=1" --weight "$a=2"
fails_with "two primaries for failover" "bad-policy:$b.*$a" ctl policy set "$map" failover --primary "$a" --primary "$b"
refused "all paths standby" "primary" 1 ctl policy set "$map" round-robin-subset --standby "$a" --standby "$b" --standby "$c" --standby "$d"
equals "after refusals the policy is as it was" "$(map_field "$map" policy)" round-robin-subset
end_pathd
start_pathd
check "after a restart" wait_until 8 has_usable "$map" 4
equals "the policy is kept" "$(map_field "$map" policy)" round-robin-subset
equals "and the roles" "$(ctl map show "$map" --json | jq -r '[.paths[] | .role] | sort | join(" ")')" "primary primary standby standby"
check "reset" ctl policy reset "$map"
equals "back to the default" "$(map_field "$map" policy)" least-queue-depth

proxy p0 delay 150 >/dev/null
slow=$(ctl map show "$map" --json | jq -r ".paths[] | select(.portal | endswith(\":${proxy_ports[0]}\")) | .name")
before=$(carried "$slow")
check "one read after the other" fio --name=reads --ioengine=nbd --uri="$(uri "$map")" --rw=randread --bs=4k \
	--size=64M --number_ios=200
at_most "of 200 the path that got slow carries (a quarter would be its share)" $(($(carried "$slow") - before)) 25
