# SPDX-License-Identifier: LGPL-2.1-or-later
# Two hosts without any reservation settings on one LIO LUN with two paths. Source this file after
# reservations.sh. Node a uses the kernel data plane and sets $map; node b uses the engine.

node_conf() { printf '%s\n' '[initiator]' "name = iqn.2026-01.org.example:$1" '[map]' 'policy = round-robin' "${settings:-}"; }
start_two_hosts() { # [alua]: with a target port group for each path
	network 2
	start_udev
	lio_disk one 64
	lio_target "$iqn" 2 one
	[ -z "${1:-}" ] || lio_port_groups one 0
	start_a
	attach
	check "a map with two paths is created" wait_map 2 60 || exit
	start_node b 2
	on b attach
	check "node b has two paths" on b wait_until 60 has_usable "$map" 2 || exit
}
persist() { PATHD_SOCKET=$pathd_run/pathd.sock "$scenario_build/tools/pathd-mpathpersist" "$@" "$map"; } # OPTION…
listed_keys() { persist -i -k | awk '/^ +0x/ { print $1 }' | sort | xargs; }
holder_path() { grep -oP 'Portal Group Tag: \K\d+' "$lio/core/fileio_0/one/pr/res_pr_holder_tg_port"; }
is_holder_path() { [ "$(holder_path)" = "$1" ]; } # K
# engine_write [BYTE]: writes outside the ranges of start_traffic.
engine_write() { timeout 30 qemu-io -f raw -c "write -P ${1:-34} 24M 4k" "nbd+unix:///?socket=$work/b/run/nbd/mpath0.sock"; }
