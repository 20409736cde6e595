#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests join = verified: two targets that export the same LUN share a map. A target with the same WWID but
# different data is excluded, and the status reports why.
. "$(dirname "$0")/lib.sh" "$1"
needs jq qemu-io

null=iqn.2026-01.org.example:null
start_null --targets 2 --memory --serial volume || exit 1
port_of_both=${null_ports[0]}
start_null --name "$iqn" --memory --serial volume || exit 1
start_pathd - <<CONF
[map]
join = verified
CONF
paths_to() { ctl path list --json | jq "[.paths[] | select(.target == \"$1\" and .map == \"$map\")] | length"; }

attach_target=$null:0 attach "$port_of_both" --persistent
check "the first target creates the map" wait_until 5 has_usable "$map" 1
check "log in to the second target" ctl login "$null:1" --persistent
check "a second target with the same LUN adds a path" wait_until 5 has_usable "$map" 2
attach_target=$iqn attach "${null_ports[0]}" --persistent
check "a clone with the same WWID is skipped, and status reports why" wait_until 5 has_problem lun-skipped "$map.*temporary key.*same-array"
equals "the map has no path to the clone" "$(paths_to "$iqn")" 0
check "a write succeeds" timeout 30 qemu-io -f raw -c "write -P 17 1M 64k" "$(uri "$map")"
check "reads on any path return the written data" timeout 30 qemu-io -f raw \
	-c "read -P 17 1M 4k" -c "read -P 17 1028k 4k" -c "read -P 17 1032k 4k" "$(uri "$map")"

kill_pathd
start_pathd
check "after a crash both paths are restored" wait_until 10 has_usable "$map" 2
check "after a crash the clone is skipped again" wait_until 10 has_problem lun-skipped "$map"
equals "after a crash the map has no path to the clone" "$(paths_to "$iqn")" 0
