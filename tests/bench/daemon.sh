# SPDX-License-Identifier: LGPL-2.1-or-later
# Measures the CPU time of the server process for I/O from an NBD client through to the target. Source this
# file after lib.sh. It needs $portals and $target_iqn of the running target.

ctl() { "$bench_build_dir/tools/pathctl" --socket "$work/run/pathd.sock" "$@"; }

# Starts pathd with one map over the given portals. Sets $pathd_pid and $map_socket.
start_pathd() { # CONFIG-TEXT PORTAL…
	mkdir -p "$work/run" "$work/state"
	rm -f "$work/state/"*
	printf '[daemon]\nlog-level = warning\n%s\n' "$1" >"$work/pathd.conf"
	shift
	spawn pathd.log taskset -c $client_cpu "$bench_build_dir/pathd/pathd" \
		--config "$work/pathd.conf" --run-dir "$work/run" --state-dir "$work/state"
	pathd_pid=$spawned
	wait_until 10 ctl status || { echo "pathd: $(tail -1 "$work/pathd.log")" >&2; return 1; }
	ctl portal add "$1" >/dev/null && ctl login "$target_iqn" >/dev/null || return 1
	wait_until 10 find_map || { echo "pathd: no map appeared within 10 s" >&2; return 1; }
}

find_map() {
	map_socket=$(find "$work/run/nbd" -name '*.sock' | head -1)
	[ -n "$map_socket" ] && map_name=$(basename "$map_socket" .sock)
}

nbd_load() { # PID SOCKET EXPORT
	cpu_of taskset -c $target_cpu "$bench_bin/nbd-load" --cpu-of "$1" --socket "$2" \
		--export "$3" --seconds "$seconds" "${load_options[@]}"
}
pathd_load() { nbd_load "$pathd_pid" "$map_socket" "$map_name"; }
qemu_load() { nbd_load "$qemu_pid" "$work/qemu.sock" ''; }
nbdkit_load() { nbd_load "$nbdkit_pid" "$work/nbdkit.sock" ''; }

start_qemu_nbd() { # ISCSI-URL
	spawn qemu-nbd.log taskset -c $client_cpu qemu-nbd -t -e 8 -k "$work/qemu.sock" -f raw \
		--cache=none "$1"
	qemu_pid=$spawned
	wait_until 10 test -S "$work/qemu.sock"
}

start_nbdkit() {
	spawn nbdkit.log taskset -c $client_cpu nbdkit -f -U "$work/nbdkit.sock" null 1G
	nbdkit_pid=$spawned
	wait_until 10 test -S "$work/nbdkit.sock"
}

daemon_case() { # NAME GOAL PEER-FUNCTION LOAD-OPTION…
	local name=$1 goal=$2 peer=$3
	shift 3
	is_selected "$name" || return 0
	load_options=("$@")
	compare pathd_load "$peer"
	figure "$name-pathd" "$value_a" us -
	figure "$name-peer" "$value_b" us -
	figure "$name" "$value_ratio" ratio "$goal"
}

daemon_null_cases() {
	[ -z "$only" ] || [[ $only == daemon* ]] || return 0
	start_pathd '' "127.0.0.1:${null_ports[0]}" || { figure daemon-null '' ratio 0.25; return; }
	if start_qemu_nbd "iscsi://127.0.0.1:${null_ports[0]}/$target_iqn/0"; then
		daemon_case daemon-null-read-4k-qd32 0.25 qemu_load --depth 32
		daemon_case daemon-null-read-4k-qd128 0.25 qemu_load --depth 128
		daemon_case daemon-null-write-4k-qd32 0.25 qemu_load --depth 32 --write
		end_spawned "$qemu_pid"
	else
		skip daemon-null-qemu-nbd "requires the packages qemu-utils and qemu-block-extra"
	fi
	if start_nbdkit; then # for reference only: nbdkit serves from memory, without a target
		daemon_case daemon-null-read-4k-qd32-nbdkit - nbdkit_load --depth 32
		end_spawned "$nbdkit_pid"
	else
		skip daemon-nbdkit "requires the package nbdkit"
	fi
	end_spawned "$pathd_pid"
	rm -f "$work/qemu.sock"
}

daemon_tgtd_cases() {
	[ -n "${tgtd_pid:-}" ] || return 0
	[ -z "$only" ] || [[ $only == daemon* ]] || return 0
	start_pathd '' "127.0.0.1:${tgt_ports[0]}" || { figure daemon-tgtd '' ratio 0.60; return; }
	start_qemu_nbd "iscsi://127.0.0.1:${tgt_ports[0]}/$target_iqn/1" || return 0
	daemon_case daemon-tgtd-read-4k-qd32 0.60 qemu_load --depth 32 --size $((256 << 20))
	daemon_case daemon-tgtd-write-4k-qd32 0.60 qemu_load --depth 32 --size $((256 << 20)) --write
	end_spawned "$qemu_pid"
	end_spawned "$pathd_pid"
}
