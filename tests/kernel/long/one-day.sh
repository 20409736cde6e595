#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The daemon does not grow in a day of virtual time. Path 1 is healthy, the link of path 2 flaps, and the portal
# of path 3 is dead: it alternates between dropping and refusing connections.
# Usage: one-day.sh kernel|engine [HOURS]; at least 3
kernel_virtual_time=yes
export PATHD_VIRTUAL_SECONDS=$(((${2:-24} + 1) * 3600))
. "$(dirname "$0")/../lib.sh" "$@"
. "$PATHD_SOURCE/tests/lib/endurance.sh"
pathd_options=(--plane "$1")
# mallinfo2() counts the freed blocks in each thread's cache as allocated.
# With an arena for each thread, each of the four workers would grow once, whenever it first writes the backup.
pathd_wrapper=(env GLIBC_TUNABLES=glibc.malloc.tcache_count=0:glibc.malloc.arena_max=1
	"LD_PRELOAD=$scenario_build/tests/kernel/heap-log.so")
hours=${2:-24}

echo 0 >/proc/sys/vm/compaction_proactiveness # each wake-up of the idle guest costs host time
network 3
start_udev
start_null null.log --listen=10.0.{1,2,3}.2:3260 --name "$iqn" --memory --size 1M || exit
start_pathd
check "login succeeds" log_in 3 --persistent || exit
start_volume_io 29 "$(ctl lun attach "$iqn" 0)"

# The daemon keeps its last 1024 events. Filling that buffer would otherwise look like growth for ten hours.
fill_events() {
	python3 -BS - "$pathd_run/pathd.sock" "$iqn-$(printf '%0120d' 0)" <<-PYTHON
	import json, socket, sys
	link = socket.socket(socket.AF_UNIX)
	link.connect(sys.argv[1])
	for number in range(1024):
	    parameters = {"target": sys.argv[2], "portals": [f"10.0.1.2:{1 + number % 2}"]}
	    link.sendall(json.dumps({"method": "org.pathd.AddTarget", "parameters": parameters}).encode() + bytes(1))
	    link.recv(4096)
	PYTHON
	json_matches 0 '.last_event > 1024' ctl status
}
check "the event buffer is full" fill_events || exit

run_hour() {
	local kind down_s
	for kind in black refuse; do
		fault $kind on 3
		for down_s in 1 2 3 5 8 13 21 34 55 89; do
			fault carrier on 2
			nap $down_s
			fault carrier off 2
			nap $((180 - down_s))
		done
		ctl status >"$work/status.log"
		fault refuse on 3
		fault black off 3
	done
}
for ((hour = 1; hour <= hours; hour++)); do
	run_hour
	memory[hour]=$(memory_kib) open[hour]=$(descriptors)
	heap[hour]=$(sed -n 's/^heap //p' "$work/pathd.log" | tail -n 30 | sort -n | head -n 1)
	echo "# hour $hour: ${heap[hour]} bytes allocated, ${memory[hour]} KiB resident, ${open[hour]} descriptors"
done
at_most "allocated memory stays flat after hour 2" "${heap[hours]}" $((heap[2] + 32768))
at_most "resident memory grows by at most 10 % in the second half" "${memory[hours]}" $((memory[(hours + 1) / 2] * 11 / 10))
at_most "no descriptor leaks" "${open[hours]}" $((open[2] + 2)) # a login may be in progress
check "the flaps have dropped the session" json_matches 0 "any(.sessions[]; .drops >= $((hours * 10)))" ctl session list
fault refuse off 3
check "all paths recover" wait_until 30 has_usable mpath0 3
check "the status is ok" wait_until 30 ctl status --check
check "the I/O has had no error" volume_io_continues
