#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests a LUN that accepts an ALUA switch, reports the old states for a while, and raises no unit attention
# for the requester when the transition completes. scsi_dh_alua, which rejects I/O based on its cached
# state, must still be updated. The disk must also get its size, which it could not read in standby.
. "$(dirname "$0")/../lib.sh" "$@"

network 2
load_modules scsi_dh_alua
start_udev
spawn scripted.log nsenter --net=/run/netns/tgt "$PATHD_SOURCE/tests/targets/scripted/scripted-target" \
	--control "$work/scripted" --port 10.0.1.2:3260 --port 10.0.2.2:3260 --name "$iqn" \
	--lun 0=unit-a,33554432 --tag-per-portal --set tpgs=2 --set 'alua={"1": 0, "2": 2}' \
	--set transition_ms=3000 --set transition_hidden=true
check "the target starts" wait_until 60 test -S "$work/scripted"
start_pathd - <<CONF
[session]
path-timeout = 30s
[map]
alua-delay = 30s
CONF
path_of() { ctl path list --json | jq -r ".paths[] | select(.portal == \"10.0.$1.2:3260\") | .$2"; } # K FIELD
path_is() { [ "$(path_of "$1" state)" = "$2" ]; } # K STATE
handler_state_is() { [ "$(<"/sys/block/$(disks_of 2)/device/access_state")" = "$1" ]; } # STATE
check "login succeeds" log_in 1
check "the second path is in standby" wait_until 60 path_is 2 standby || exit
check "a map with one active path is created" wait_map 1 60 || exit
check "scsi_dh_alua reports standby" wait_until 60 handler_state_is standby
fault refuse on 1 # otherwise the switch would be reported on this path
check "the active path fails" wait_until 90 path_is 1 down
check "map switch succeeds" ctl map switch "$map" "$(path_of 2 id)"
check "scsi_dh_alua reports active/optimized after the switch" wait_until 60 handler_state_is active/optimized || exit
check "the path becomes active in device-mapper" wait_until 60 has_active "$map" 1 || exit
check "a read succeeds after the switch" dd if="/dev/mapper/$map" of=/dev/null bs=4k count=1 iflag=direct
