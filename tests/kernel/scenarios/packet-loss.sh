#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The status reports a network that loses far more packets than the other one, but not a saturated link.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"

network 2
load_modules sd_mod dm-mod sch_netem sch_tbf xt_statistic xt_hashlimit
# Without segmentation offload, a queue or a filter drops single packets.
for k in 1 2; do ip link set "i$k" gso_max_segs 1 && in_target ip link set "t$k" gso_max_segs 1; done
start_udev
lio_disk one 16
lio_target "$iqn" 2 one
start_pathd
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit

# The load uses the disks, because the map would move it to the better path.
load() { # K REQUEST: repeats a qemu-io command for 70 s
	# shellcheck disable=SC2059 # printf repeats the request
	printf "$2\nsleep 200\n%.0s" {1..400} | timeout 70 qemu-io -t none -i native -f raw "/dev/$(disks_of "$1")" >/dev/null
}
run_load() { # REQUEST: on path 2, while path 1 has small writes
	load 1 "write 0 4k" &
	load 2 "$1"
	wait $!
}
drop() { in_target iptables-legacy -t raw -A PREROUTING -i "t$1" "${@:2}" -j DROP; } # K MATCH…
lose() { drop "$1" -m statistic --mode random --probability 0.04; } # K
repair() { # also lets the counts expire
	in_target iptables-legacy -t raw -F
	in_target tc qdisc del dev t2 root 2>/dev/null
	nap 120
}
incidents() { ctl history --json | jq '[.incidents[] | select(.cause == "packet-loss")] | length'; }
has_incident() { [ "$(incidents)" = 1 ]; }
not_reported() { equals "$1 is not reported" "$(problem_count packet-loss) $(incidents)" "0 0"; }

in_target tc qdisc add dev t2 root tbf rate 2mbit burst 8k limit 16k
run_load "read 0 128k"
not_reported "a link that reads saturate"
repair

drop 2 -m hashlimit --hashlimit-above 100/sec --hashlimit-burst 20 --hashlimit-name limit
run_load "write 0 64k"
not_reported "a rate limit that writes exceed"
repair

lose 1 && lose 2
run_load "write 0 4k"
not_reported "equal loss on all networks"
repair

lose 2
run_load "write 0 4k"
check_json "loss on one network is one problem that names the portal and the interface" 0 \
	'.problems | length == 1 and .[0].cause == "packet-loss" and .[0].object == "10.0.2.2:3260" and (.[0].reason | test("i2"))' ctl status
check "it is an incident" wait_until 30 has_incident
check "both paths stay active" has_active "$map" 2
repair
check "the status is ok two minutes after the repair" ctl status --check

in_target tc qdisc add dev t2 root netem loss 8%
run_load "read 0 4k"
check "loss towards this host is reported too" has_problem packet-loss 10.0.2.2
