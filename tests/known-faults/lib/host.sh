# SPDX-License-Identifier: LGPL-2.1-or-later
# Fixture for cases that run the engine data plane on the host, as root. Each case has its own network
# and mount namespaces, so it can use any address and port.
set -u
[ -n "${KNOWN_FAULT_ISOLATED:-}" ] || KNOWN_FAULT_ISOLATED=yes exec unshare --net --mount bash "$0" "$@"
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
setup test -x "$PATHD_TEST_BUILD/release/pathd/pathd"
setup ip link set lo up
. "$PATHD_SOURCE/tests/scenarios/lib.sh" "$PATHD_TEST_BUILD/release"
pathd_options=(--plane engine)
pathctl=("$scenario_build/tools/pathctl" --socket "$work/run/pathd.sock") # for use with timeout(1)

# Starts pathd if necessary, discovers and logs in. $map is the first map.
log_in() { # PORTAL [LOGIN-OPTION...]
	[ -n "${pathd_pid:-}" ] || start_pathd
	ctl portal add "$1" && ctl login "$iqn" "${@:2}" && map=$(maps | head -1)
}

# ---- the target of model.py ----

# Standard input defines the class Case, derived from Target.
start_model() { # ADDRESS:PORT...
	mkdir "$work/flags"
	{ echo 'from model import *'; cat; echo 'main(Case())'; } >"$work/target.py"
	restart_model "$@"
}
restart_model() { # ADDRESS:PORT...
	[ -z "${model_pid:-}" ] || end_spawned "$model_pid" KILL
	: >"$work/target.log"
	spawn target.log env PYTHONPATH="$known_faults_lib" /usr/bin/python3 -B "$work/target.py" "$work/flags" "$@"
	model_pid=$spawned
	setup wait_until 2 target_logged listening
}
set_flag() { touch "$work/flags/$1"; }
clear_flag() { rm "$work/flags/$1"; }
target_logged() { grep -qx "$1" "$work/target.log"; }

# ---- clients of $map ----

map_counter_exceeds() { [ "$(map_field "$map" "stats.$1")" -gt "$2" ]; } # FIELD NUMBER
start_writer() {
	spawn writer.log /usr/bin/python3 "$known_faults_lib/writer.py" "$(uri "$map")"
	writer_pid=$spawned
	setup wait_until 3 map_counter_exceeds ios 100
}
# Stops the writer and checks its requests. Sets $longest_ms.
stop_writer() {
	local errors mismatches pending
	end_spawned "$writer_pid"
	read -r errors mismatches pending longest_ms < <(tail -1 "$work/writer.log")
	expect io-errors "$errors" 0
	expect data-mismatches "$mismatches" 0
	expect pending-requests "$pending" 0
}
# Runs fio. Sets $fio_error and $longest_ms; the latencies are in $work/load_clat*.log.
run_fio() { # SECONDS FIO-OPTION...
	(cd "$work" && timeout -s KILL $(($1 + 60)) fio --thread --name=load --ioengine=nbd \
		--uri="$(uri "$map")" --time_based --runtime="$1" --size=16M --write_lat_log=load \
		--output-format=json --output=load.json "${@:2}") >&2
	read -r fio_error longest_ms < <(sed -n '/^{/,$p' "$work/load.json" | jq -r '.jobs[0] |
		"\(.error) \([.read.lat_ns.max, .write.lat_ns.max] | max / 1e6 | floor)"') || abort "no result from fio"
}
