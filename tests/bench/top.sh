# SPDX-License-Identifier: LGPL-2.1-or-later
# The measurements of tests/bench/top, for either data plane. The caller provides $work, $pathd_pid, nap,
# wait_until, and these functions:
#   fail_path, restore_path   break at least one path that handles I/O, and repair it
#   failover_ms               print the duration of one failover, and repair the paths

. "$(dirname "${BASH_SOURCE[0]}")/../lib/terminal.sh"

clock_ms() { echo $((${EPOCHREALTIME/[.,]/} / 1000)); }
daemon_cpu_us() { python3 -c "import time; print(int(time.clock_gettime((~$pathd_pid << 3) | 2) * 1e6))"; }
cpu_us_within() { # SECONDS
	local before
	before=$(daemon_cpu_us)
	nap "$1"
	echo $(($(daemon_cpu_us) - before))
}
# The daemon builds a reply in one step, so this is how long a query can delay its other work.
query_ms() { # SOCKET
	python3 - "$1" <<-'PYTHON'
	import socket, sys, time
	client = socket.socket(socket.AF_UNIX)
	client.connect(sys.argv[1])
	sent = time.monotonic()
	client.sendall(b'{"method": "org.pathd.ListPaths"}\0')
	client.recv(1)
	print(round((time.monotonic() - sent) * 1000, 1))
	PYTHON
}

# measure_top PATHCTL SOCKET PATHS SECONDS ROUNDS: prints lines "sample top KEY=VALUE".
measure_top() {
	local healthy="maps $(($3 / 4))/$(($3 / 4)) ok" idle_us from round
	for round in $(seq "$5"); do
		echo "sample top failover_alone_ms=$(failover_ms)"
	done
	nap "$4" # the activity after a failover has finished
	idle_us=$(cpu_us_within "$4")
	from=$(clock_ms)
	terminal_start 80 24 "$1" --socket "$2" top && shows "$healthy" || return
	echo "sample top screen_ms=$(($(clock_ms) - from))"
	echo "sample top cpu_percent=$(awk -v us=$(($(cpu_us_within "$4") - idle_us)) -v s="$4" 'BEGIN { printf "%.2f", us / s / 1e4 }')"
	for round in $(seq "$5"); do
		echo "sample top query_ms=$(query_ms "$2")"
		nap "0.$((round * 37 % 100))" # vary the time since the last sample
		from=$(clock_ms)
		fail_path
		shows '^ [0-9]+:[0-9]+ .* (down|failed) ' && echo "sample top visible_ms=$(($(clock_ms) - from))"
		restore_path
		shows "$healthy"
		echo "sample top failover_ms=$(failover_ms)"
		shows "$healthy"
	done
	terminal_stop
}
