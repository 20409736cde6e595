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
stand_by() { echo 2 >"${groups[$1]}/alua_access_state"; } # K
state_of() { echo "$(<"${groups[$1]}/alua_access_state")"; } # K: 0 is optimized
path_of() { ctl path list --json | jq -r ".paths[] | select(.portal == \"10.0.$1.2:3260\") | .$2"; } # K FIELD
path_is() { [ "$(path_of "$1" state)" = "$2" ]; } # K STATE
echo 1 >"${groups[1]}/preferred"
stand_by 2

# Each path check reads the first block. scsi_dh_alua also rejects that read, based on its cached state.
start_a "[map]" "alua-delay = 200" "verify-interval = 1000" "verify-with = read" "marginal-failures = 0" \
	"no-path = queue" "[session]" "path-timeout = 10000" # a slow guest must not cause a failover
attach
check "joined, also through the group that stands by" wait_until 60 has_registrations a 2
map=$(maps)
check "it writes" wait_until 30 write
check "a path stands by" wait_until 30 path_is 2 standby
equals "the kernel's handler is there" "$(<"/sys/block/$(disks_of 2)/device/dh_state")" alua
check "device-mapper may not use that path" wait_until 30 has_active "$map" 1

# ---- failover and failback ----

check "traffic" start_traffic 600
fault refuse on 1
check "failover: pathd switches" wait_until 60 has_event port-group-switched "port group 18"
equals "failover: LIO has done it" "$(state_of 2) $(<"${groups[2]}/alua_access_status")" \
	"0 Altered by Explicit STPG"
check "failover: it writes" wait_until 30 write
fault refuse off 1
check "the first path is back" wait_until 60 has_active "$map" 2
stand_by 2
check "the second stands by again" wait_until 30 path_is 2 standby

echo 3 >"${groups[1]}/alua_access_state"
is_optimized() { [ "$(state_of "$1")" = 0 ] && path_is "$1" up; } # K
check "unavailable: the other group is made active" wait_until 60 is_optimized 2
events_after=$(ctl status --json | jq .last_event)
stand_by 1
check "failback: the preferred group is made active" wait_until 60 has_event port-group-switched "port group 17"
stand_by 2
check "failback: it carries I/O" wait_until 30 is_optimized 1
check "and the other stands by" wait_until 30 path_is 2 standby

events_after=$(ctl status --json | jq .last_event)
stand_by 1
check "all stand by: the preferred group is made active" wait_until 60 has_event port-group-switched "port group 17"
events_after=0
check "all stand by: it writes" wait_until 30 write
stop_traffic "no I/O error"

check "map switch" ctl map switch "$map" "$(path_of 2 id)"
equals "map switch: LIO has done it" "$(state_of 2)" 0
handler_knows() { [ "$(<"/sys/block/$(disks_of 2)/device/access_state")" = active/optimized ]; }
check "map switch: the handler knows, without any I/O" wait_until 30 handler_knows

# ---- a fenced node ----

start_node b 2 "[map]" "alua-switch = no" "[session]" "path-timeout = 10000"
on b attach
check "another node joins" wait_until 60 has_registrations b 2
check "and fences this one" on b pr fence 1 "$map"
check "which sees it" wait_until 60 is_state fenced
stand_by 1
stand_by 2
check "fenced: all stand by" wait_until 30 path_is 1 standby
fails_with "fenced: map switch is refused" "refused:$map" ctl map switch "$map"
nap 2 # five times the delay before a switch
equals "fenced: it asks for nothing" "$(state_of 1) $(state_of 2) $(event_count port-group-switch-failed)" "2 2 0"
check "the node that is in may" on b ctl map switch "$map"
end_node b
