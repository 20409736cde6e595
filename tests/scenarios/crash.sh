#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Kills pathd under I/O and restarts it. Persistent logins must be restored and the data must be intact.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd fio qemu-io nbdcopy jq

truncate -s 128M "$work/disk.img"
start_tgtd 4 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1
start_pathd
check "persistent login creates a map" attach "${tgt_ports[@]}" --persistent
check "set a policy" ctl policy set "$map" least-blocks
check "set an alias" ctl map set "$map" --alias keep
isids=$(ctl session list --json | jq -r '[.sessions[] | .isid] | sort | join(" ")')
head -c 16M /dev/urandom >"$work/random"
check "write data before the crashes" nbdcopy --flush "$work/random" "$(uri "$map")" || exit 1
for round in 1 2 3; do
	fio --name=t --ioengine=nbd --uri="$(uri "$map")" --rw=randrw --bs=4k --offset=32M --size=32M --iodepth=32 --time_based \
		--runtime=10 --output="$work/killed.out" >/dev/null 2>&1 &
	fio_pid=$!
	targets_pids+=("$fio_pid")
	sleep 0.7
	kill_pathd
	wait $fio_pid
	start_pathd
	check "kill $round: the sessions are restored" wait_until 8 eval '[ "$(sessions_up)" = 4 ]'
	check "kill $round: the map is restored" wait_until 8 has_usable "$map" 4
	equals "kill $round: the policy persists" "$(map_field "$map" policy)" least-blocks
	equals "kill $round: the alias persists" "$(map_field "$map" alias)" keep
	equals "kill $round: the ISIDs are unchanged" "$(ctl session list --json | jq -r '[.sessions[] | .isid] | sort | join(" ")')" "$isids"
	check "kill $round: a client can reconnect and read" nbdcopy "$(uri "$map")" "$work/copy" &&
		intact check "kill $round: the data is intact" cmp -n $((16 << 20)) "$work/random" "$work/copy"
done
check "logout of a persistent login succeeds" ctl logout "$iqn"
equals "logout keeps the persistent record" "$(ctl persistent list --json | jq '.records | length > 0')" true
end_pathd
clear_run_state
start_pathd
check "the persistent login is restored at the next boot" wait_until 8 eval '[ "$(sessions_up)" = 4 ]'
check "logout --persistent-only succeeds" ctl logout --persistent-only "$iqn"
end_pathd
start_pathd
check "an active login is restored after a restart without a persistent record" wait_until 8 eval '[ "$(sessions_up)" = 4 ]'
check "logout without a persistent record succeeds" ctl logout "$iqn"
end_pathd
start_pathd
sleep 1
equals "no session is restored after logout and logout --persistent-only" "$(sessions_up)" 0
