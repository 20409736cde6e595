# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks for both data planes: all paths fail for longer than reinstate-timeout, while the target's
# disk (slow-disk.so) delays a write. That write must not overwrite newer data afterwards.
#
# The scenario provides $map with two paths, the backing file $disk, and these functions:
#   outage on|off
#   write_block FILE BLOCK     writes 4 KiB to the map
#   write_is_in_flight

write_drain_config="[session]
reinstate-timeout = 2s
[map]
marginal-failures = 0"
outage_s=4
delay_ms=8000
block=100

has_no_path() { [ "$(ctl status --json | jq .counts.paths_usable)" = 0 ]; }
has_exited() { ! kill -0 "$1" 2>/dev/null; } # PID

begin_outage() { # NAME: sets $writer
	block=$((block + 1))
	printf 'slow %s;' $delay_ms >"$work/old"
	printf 'new' >"$work/new"
	truncate -s 4096 "$work/old" "$work/new"
	write_block "$work/old" $block >>"$work/writer.log" 2>&1 &
	writer=$!
	check "$1: a write is in flight" wait_until 10 write_is_in_flight
	delayed_until=$(($(epoch_ms) + delay_ms + 500))
	outage on
	check "$1: no path is usable" wait_until 10 has_no_path
}
delay_has_passed() { [ "$(epoch_ms)" -gt "$delayed_until" ]; }
overwrite() { # NAME
	check "$1: newer data is written" wait_until 20 write_block "$work/new" $block || return
	wait_until 20 delay_has_passed
	intact check "$1: the delayed write does not overwrite the newer data" cmp -n 4096 -i $((block * 4096)):0 "$disk" "$work/new"
	equals "$1: no write-drain-timeout event" "$(drain_timeouts)" 0
	check "$1: both paths recover" wait_until 20 has_usable "$map" 2
}

check_queued_write() {
	check "queue: set the no-path policy" ctl map set "$map" --no-path queue
	begin_outage queue
	nap $outage_s
	outage off
	check "queue: the write succeeds" wait "$writer"
	overwrite queue
}

check_failed_write() {
	check "no-path timeout: set the no-path policy" ctl map set "$map" --no-path 500ms
	begin_outage "no-path timeout"
	check "no-path timeout: the write completes during the outage" wait_until 10 has_exited "$writer"
	nap $outage_s
	outage off
	check "no-path timeout: the write has failed" eval "! wait $writer"
	overwrite "no-path timeout"
}

check_crash() {
	check "crash: set the no-path policy" ctl map set "$map" --no-path queue
	begin_outage crash
	nap 1 # the kernel data plane releases the write to the map's queue
	kill_pathd
	start_pathd
	nap $outage_s
	outage off
	wait "$writer" # fails in the engine data plane
	overwrite crash
}
