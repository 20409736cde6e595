#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests a target with harmless deviations from the standards: those of gotgt in its login and its StatSN,
# no LUN 0, VPD page 0x83 in the SCSI-2 form, and a closed connection instead of an authentication error.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs jq python3 qemu-io

naa=60060480000123456789533030303031
scripted_portals=2 start_scripted --lun 3=unit-a,8388608 --set 'lax=["isid", "tsih", "statsn", "lun0"]' \
	--set "pages={\"83\": \"$naa\"}" --set login=gone || exit 1
start_pathd

fails_with "a discovery that the target closes is a probable authentication failure" discovery-refused \
	ctl portal add "127.0.0.1:${scripted_ports[0]}"
check "target add succeeds" ctl target add "$attach_target-closed" "127.0.0.1:${scripted_ports[0]}"
fails_with "a login that the target closes is a probable authentication failure" login-unauthenticated \
	ctl login "$attach_target-closed"
scripted set login normal >/dev/null

check "discovery and login create a map for a target without LUN 0" attach "${scripted_ports[1]}" || exit 1
check "a SCSI-2 identifier combines both paths" wait_until 20 has_usable "$map" 2
equals "the WWID is the one that scsi_id computes" "$(map_field "$map" wwid)" "3$naa"

requests=(-c "write -P 7 0 256k")
for offset in {8..128..8}; do
	requests+=(-c "aio_read -q -P 7 ${offset}k 4k")
done
intact equals "parallel reads succeed although StatSN repeats" \
	"$(timeout 60 qemu-io -f raw "${requests[@]}" -c aio_flush "$(uri "$map")" 2>&1 | grep -vc 'ops;')" 1
equals "no connection is dropped" "$(ctl session list --json | jq '[.sessions[].drops] | add')" 0
check "the repeated StatSN is logged" wait_until 20 has_event protocol-deviation StatSN

scripted reset >/dev/null
check "both sessions log in again" wait_until 20 eval '[ "$(ctl session list --json | jq "[.sessions[].logins] | add")" = 4 ]'
equals "the ISID is logged once per session" "$(event_count protocol-deviation ISID)" 2
equals "the TSIH is logged once per session" "$(event_count protocol-deviation TSIH)" 2
