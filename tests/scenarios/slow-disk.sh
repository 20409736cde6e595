#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A target with a slow disk accepts a new login while a write from the old session is still in flight to the
# disk. That write must not overwrite newer data. The test drops sessions and kills the daemon under stamped
# writes; no block may revert to an older stamp.
# PATHD_TEST_CUTS and PATHD_TEST_KILLS lengthen the test (1000 and 200 take half an hour).
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd qemu-io python3 jq
cuts=${PATHD_TEST_CUTS:-12}
kills=${PATHD_TEST_KILLS:-4}

truncate -s 16M "$work/disk.img"
export LD_PRELOAD=$targets_bin/slow-disk.so
start_tgtd 2 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1
unset LD_PRELOAD
start_pathd
check "persistent login creates a map" attach "${tgt_ports[@]}" --persistent

# ---- one write, 2 s late ----

printf 'slow 2000;' >"$work/old"
head -c 4086 /dev/zero >>"$work/old"
late_write() { # the client writes the old data, then the new data, while the sessions are dropped
	qemu-io -f raw -c "write -s $work/old 1M 4k" -c "write -P 0x22 1M 4k" "$(uri "$map")" >"$work/late.out" 2>&1 &
	local client=$! session
	sleep 0.5
	for session in $(ctl session list --json | jq -r '.sessions[].id'); do
		ctl session drop "$session"
	done
	wait $client
}
check "a slow write interrupted by a disconnect and a newer write both succeed" late_write && sleep 2.5 &&
	intact equals "the slow write does not overwrite the newer data" "$(xxd -s 1048576 -l 4 -p "$work/disk.img")" 22222222

# ---- many writes ----

stamp() { # start the stamped writes
	: >"$work/stamps.out" # discard the output of the previous run
	"$(dirname "$0")/stamps.py" "$work/run/nbd/$map.sock" 48 >"$work/stamps.out" 2>"$work/stamps.log" &
	stamps_pid=$!
	targets_pids+=("$stamps_pid")
	wait_until 20 grep -q begun "$work/stamps.out" || not_ok "stamped writes start" "$(tail -1 "$work/stamps.log")"
}
end_stamps() { # NAME
	kill -TERM "$stamps_pid"
	wait "$stamps_pid"
	if grep -qE '^writes [1-9].* old 0 .*errors 0 ' "$work/stamps.out"; then
		ok "$1"
		echo "# $(tail -1 "$work/stamps.out")"
	else
		not_ok "$1" "$(cat "$work/stamps.out") $(tail -3 "$work/stamps.log" | tr '\n' ' ')"
		report_wrong_data "$work/stamps.log"
	fi
}
both_up() { [ "$(sessions_up)" = 2 ]; }

RANDOM=${PATHD_TEST_SEED:-1}
stamp
for ((cut = 0; cut < cuts; cut++)); do
	sleep "0.$((RANDOM % 4))"
	wait_until 20 both_up || not_ok "disconnect $cut" "the sessions did not recover"
	ctl session drop "$(ctl session list --json | jq -r ".sessions[$((cut % 2))].id")" >/dev/null
done
end_stamps "$cuts disconnects: no block reverts to old data"

stamp
for ((kill = 0; kill < kills; kill++)); do
	sleep "0.$((3 + RANDOM % 5))"
	kill_pathd
	start_pathd
	wait_until 20 has_usable "$map" 2 || not_ok "kill $kill" "the paths did not recover"
done
end_stamps "$kills daemon crashes: no block reverts to old data"
end_pathd
