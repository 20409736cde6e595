#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests explicit ALUA on LIO in the kernel data plane. scsi_dh_alua is attached to the disks and must
# neither switch port groups itself nor reject I/O after pathd has switched. Also tests nodes that are not
# allowed to switch. LIO does not change the groups that a command omits, so the test puts them in standby.
. "$(dirname "$0")/../lib.sh" "$@"
traffic_iops=10
. "$kernel_lib/reservations.sh"

network 2
load_modules scsi_dh_alua
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
groups=("" "$lio/core/fileio_0/one/alua/first" "$lio/core/fileio_0/one/alua/second")
for k in 1 2; do
	mkdir "${groups[k]}"
	echo $((16 + k)) >"${groups[k]}/tg_pt_gp_id"
	echo "${groups[k]##*/}" >"$(lio_tpg $k)/lun/lun_0/alua_tg_pt_gp"
done
set_standby() { echo 2 >"${groups[$1]}/alua_access_state"; } # K
state_of() { echo "$(<"${groups[$1]}/alua_access_state")"; } # K: 0 is optimized
path_of() { ctl path list --json | jq -r ".paths[] | select(.portal == \"10.0.$1.2:3260\") | .$2"; } # K FIELD
path_is() { [ "$(path_of "$1" state)" = "$2" ]; } # K STATE
echo 1 >"${groups[1]}/preferred"
set_standby 2

# Each path check reads the first block. scsi_dh_alua also rejects that read, based on its cached state.
start_a "[map]" "alua-delay = 200ms" "verify-interval = 1s" "verify-with = read" "marginal-failures = 0" \
	"no-path = queue" "[session]" "path-timeout = 10s" # a slow guest must not cause a failover
attach
join_disk one
check "the key is registered on both paths, including the standby path" wait_until 60 has_registrations a 2
map=$(maps)
check "a write succeeds" wait_until 30 write
check "the second path is in standby" wait_until 30 path_is 2 standby
equals "scsi_dh_alua is attached" "$(<"/sys/block/$(disks_of 2)/device/dh_state")" alua
check "the standby path is not active in device-mapper" wait_until 30 has_active "$map" 1

# ---- failover and failback ----

check "background I/O starts" start_traffic 600 offset=4M # the function write zeroes a block at 1 MiB
fault refuse on 1
check "failover: pathd switches the port group" wait_until 60 has_event port-group-switched "port group 18"
equals "failover: LIO reports an explicit transition to active/optimized" "$(state_of 2) $(<"${groups[2]}/alua_access_status")" \
	"0 Altered by Explicit STPG"
check "failover: a write succeeds" wait_until 30 write
fault refuse off 1
check "the first path recovers" wait_until 60 has_active "$map" 2
set_standby 2
check "the second path returns to standby" wait_until 30 path_is 2 standby

echo 3 >"${groups[1]}/alua_access_state"
is_optimized() { [ "$(state_of "$1")" = 0 ] && path_is "$1" up && [ "$(path_of "$1" in_use)" = true ]; } # K
check "active group unavailable: the other group is activated" wait_until 60 is_optimized 2
events_after=$(ctl status --json | jq .last_event)
set_standby 1
check "failback: the preferred group is activated" wait_until 60 has_event port-group-switched "port group 17"
# The kernel can fail the path once, before scsi_dh_alua has reread its state. If the other group were in
# standby during that time, pathd would rightly activate it again.
check "failback: the preferred path is optimized and up" wait_until 30 is_optimized 1
set_standby 2
check "the other path is in standby after the failback" wait_until 30 path_is 2 standby

events_after=$(ctl status --json | jq .last_event)
set_standby 1
check "all groups in standby: the preferred group is activated" wait_until 60 has_event port-group-switched "port group 17"
events_after=0
check "all groups in standby: a write succeeds" wait_until 30 write
stop_traffic "no I/O error during the port group switches"

check "map switch succeeds" ctl map switch "$map" "$(path_of 2 id)"
equals "map switch: LIO reports active/optimized" "$(state_of 2)" 0
handler_is_optimized() { [ "$(<"/sys/block/$(disks_of 2)/device/access_state")" = active/optimized ]; }
check "map switch: scsi_dh_alua is updated without any I/O" wait_until 30 handler_is_optimized

# ---- a fenced node ----

start_node b 2 "[map]" "alua-switch = no" "[session]" "path-timeout = 10s"
on b attach
join_disk one b
check "node b joins" wait_until 60 has_registrations b 2
check "node b fences node a" on b pr fence a
check "node a reports that it is fenced" wait_until 60 is_state fenced
set_standby 1
set_standby 2
check "fenced: the active path changes to standby" wait_until 30 path_is 1 standby
fails_with "fenced: map switch is refused" "not-registered:$map" ctl map switch "$map"
nap 2 # five times the delay before a switch
equals "fenced: no automatic switch is attempted" "$(state_of 1) $(state_of 2) $(event_count port-group-switch-failed)" "2 2 0"
check "map switch succeeds on the registered node" on b ctl map switch "$map"
end_node b
