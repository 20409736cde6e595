#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A container host with the engine data plane; see tests/lib/container-host.sh.
# Usage: container-host.sh BUILD VOLUMES VOLUMES-UNDER-FAULTS [FAULT...]
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs jq python3 setpriv prlimit
plane=engine volumes=$2 fault_volumes=$3
trap 'status=$?; end_pathd; umount "$work/state"; (exit $status); scenario_end' EXIT
. "$(dirname "$0")/../lib/container-host.sh"

export PATHD_ISCSI_ROOT=$work/root
mkdir -p "$work/root/etc/iscsi"
echo 'pathd.engine_logins = Yes' >"$work/root/etc/iscsi/iscsid.conf"
pathd_options=(--plane engine)
# RLIMIT_NPROC does not apply to root.
pathd_wrapper=(setpriv --reuid 65534 --regid 65534 --clear-groups --inh-caps +dac_override --ambient-caps +dac_override)
chown 65534 "$work" "$state"

null_portals=2 start_null "${single_options[@]}" || exit 1
ports=("${null_ports[@]}") array_pids=("$null_pid")
null_portals=2 start_null "${shared_options[@]}" || exit 1
start_proxy "${ports[@]}" "${null_ports[@]}" || exit 1
array_pids+=("$null_pid" "$proxy_pid")
portals=("${proxy_ports[@]/#/127.0.0.1:}")
single_portals=("${portals[@]:0:2}") shared_portals=("${portals[@]:2}")

path_fault() {
	local path
	for path in "p$(($3 - 1))" "p$(($3 + 1))"; do
		case $1-$2 in
		black-on) proxy "$path" blackhole ;;
		refuse-on) proxy "$path" refuse && proxy "$path" reset ;;
		*) proxy "$path" pass ;;
		esac >/dev/null || return
	done
}
forbid_threads() { if [ "$1" = on ]; then set_limit nproc 1; else set_limit nproc "$(ulimit -u)"; fi; }
count_devices() { find "$work/run/nbd" -type s | wc -l; }

run_container_host "${@:4}"
