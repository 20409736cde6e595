#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Guest side of tests/bench/reservations: times a fence by fence_pathd or fence_mpath, on the null target.
# Prints a line "sample agent ms=N". Usage: fence-agents.sh LUNS
. "$PATHD_SOURCE/tests/kernel/lib.sh"
. "$kernel_lib/reservations.sh"
lun_count=$1 key=aabbccccbbaa0001 fenced_key=aabbccccbbaa0002

has_all_paths() { [ "$(dmsetup status --target multipath | grep -oE '[0-9]+:[0-9]+ A ' | wc -l)" = $((2 * lun_count)) ]; }
victim_keys() { on b pr keys | grep -c $fenced_key; }
run_agent() { # on|off
	local devices=(/dev/mapper/mpath*) node=a plug=$key IFS=,
	[ "$1" = on ] || node=b plug=$fenced_key
	if [ "$PEER" = pathd ]; then
		agent "$1" $node --power-timeout=0
	else
		fence_mpath --action="$1" --plug=$plug --devices="${devices[*]}" --store-path=/run/cluster --power-timeout=600
	fi
}

network 2
start_udev
start_null null.log --listen=10.0.{1,2}.2:3260 --tpgt-per-portal --name "$iqn" --luns "$lun_count" --size 1M || exit
start_node b 2 'type = write-exclusive-registrants' 'check-interval = 1min'
PEER=pathd on b log_in 1 --portal 10.0.1.2 >/dev/null
check "the victim has all maps" wait_until 60 eval '[ "$(on b maps | wc -l)" = "$lun_count" ]' || exit
shared=$(on b ctl map list --json | jq -r '[.maps[].wwid] | join(",")')
check "the victim reserves all LUNs" on b agent on b || exit
if [ "$PEER" = pathd ]; then
	start_a
else
	start_iscsid
	start_multipathd - <<<$'defaults {\nfind_multipaths yes\nuser_friendly_names yes\nreservation_key 0x'$key$'\n}'
fi
log_in 2 >"$work/login.log" 2>&1
check "all maps are discovered" wait_until 300 has_all_paths || exit
settle 600
check "the agent unfences this node" run_agent on || exit
settle 600
check "the victim has keys" [ "$(victim_keys)" -gt 0 ]

from=$(epoch_ms)
check "the agent fences the victim" run_agent off || exit
echo "sample agent ms=$(($(epoch_ms) - from))"
check "the victim has no key" wait_until 10 eval '[ "$(victim_keys)" = 0 ]'
end_node b
