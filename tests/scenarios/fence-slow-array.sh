#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The array executes one PERSISTENT RESERVE OUT at a time, so a fence of all LUNs takes longer than the default limit.
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/fencing.sh"
reservation=yes luns=32 options=()

has_joined() { on "$1" ctl pr status --json | jq -e "[.reservations[] | select(.state == \"joined\")] | length == $luns"; } # NODE

for ((lun = 0; lun < luns; lun++)); do options+=(--lun "$lun=slow-$lun,1048576"); done
start_scripted --name iqn.2026-01.org.example:slow --set reservations=standard "${options[@]}" || exit 1
arbiter=3$(cd "$targets_source/scripted" && python3 -Bc 'import scsi; print(scsi.designator("slow-0").hex())')
start_node a 1
start_node b 2
for node in a b; do
	node_log_in $node slow "${scripted_ports[0]}"
	check "node $node joins" wait_until 10 has_joined $node || exit
done
end_node b KILL
scripted set out_ms 900 >/dev/null
check "the first fence succeeds with a long power_timeout" "$scenario_build/tools/fence_pathd" \
	--socket="$work/a/run/pathd.sock" --nodes="$work/nodes" --action=off --plug=b --power-timeout=120
scripted set out_ms 3600000 >/dev/null
check "a repeated fence needs no PERSISTENT RESERVE OUT" agent a off b
end_nodes a
