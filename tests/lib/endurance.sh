# SPDX-License-Identifier: LGPL-2.1-or-later
# Functions for long runs in either data plane: verified I/O, and the resources that the daemon uses.

endurance_lib=$(dirname "${BASH_SOURCE[0]}")

start_volume_io() { # INTERVAL-SECONDS DEVICE…
	spawn io.log python3 -BS "$endurance_lib/volume_io.py" "$1" "$work/io" "${@:2}"
	io_pid=$spawned
}
io_has_passed_or_failed() { [ ! -e "$work/io" ] || ! kill -0 "$io_pid"; }
volume_io_continues() {
	: >"$work/io"
	wait_until 12 io_has_passed_or_failed
	cat "$work/io.log"
	[ ! -e "$work/io" ]
}

memory_kib() { awk '/^Anonymous:/ { print $2 }' "/proc/$pathd_pid/smaps_rollup"; }
descriptors() { set -- "/proc/$pathd_pid/fd"/*; echo $#; }
cpu_us() { # PID…: includes the threads that have exited
	python3 -BSc '
import sys, time
clocks = (~int(pid) << 3 | 2 for pid in sys.argv[1:])  # as from clock_getcpuclockid()
print(sum(map(time.clock_gettime_ns, clocks)) // 1000)' "$@"
}
# Counts the pages of a copy, because the write-ahead log has a constant size that would hide any growth.
database_pages() {
	rm -rf "$work/copy" && mkdir "$work/copy" && cp "${pathd_state:-$work/state}"/pathd.db{,-wal} "$work/copy" &&
		python3 -BSc '
import sqlite3, sys
print(*sqlite3.connect(sys.argv[1]).execute("PRAGMA page_count").fetchone())' "$work/copy/pathd.db"
}
