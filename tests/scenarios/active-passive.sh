#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests an array with two controllers and no port groups. Only one controller accepts reads and writes, and
# that can change. The array exports a management LUN, has LUNs above 255, and does not report new LUNs.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs jq python3 qemu-io

scripted_portals=2 start_scripted --tag-per-portal --lun 0=volume,8388608 --lun 31=manager,8388608 \
	--lun 300=far,8388608 || exit 1
scripted product 31 Universal Xport >/dev/null
scripted portal "${scripted_ports[1]}" foreign true >/dev/null
start_pathd - <<CONF
[session]
scan-interval = 1s
CONF
check "login creates a map" attach "${scripted_ports[0]}"
luns() { ctl path list --json | jq -c '[.paths[].lun] | unique'; }
luns_are() { [ "$(luns)" = "$1" ]; }
check "the two data LUNs have paths" wait_until 10 luns_are "[0,300]"
check "session show lists the management LUN" \
	eval 'ctl session show 1 | grep -q "LUN 31.*PATHD Universal Xport"'
equals "the management LUN is reported once per session" "$(event_count lun-unsupported "LUN 31")" 2
scripted add 7 late 8388608 >/dev/null
check "the periodic scan finds an unannounced LUN" wait_until 20 luns_are "[0,7,300]"

map=$(ctl path list --json | jq -r '.paths[] | select(.lun == 0) | .map' | head -1)
write_all() { # BYTE: write in small pieces, so that every path is used
	local arguments=() i
	for i in $(seq 0 63); do
		arguments+=(-c "write -P $1 $((i * 4096)) 4k")
	done
	timeout 120 qemu-io -t writeback -f raw "${arguments[@]}" -c "read -P $1 0 256k" "$(uri "$map")" >"$work/io.log" 2>&1 &&
		! grep -qi error "$work/io.log"
}
path_is() { [ "$(ctl path list "$map" --json | jq -r ".paths[] | select(.portal == \"127.0.0.1:$1\") | .state")" = "$2" ]; }
check "writes succeed through the active controller" write_all 17 || report_wrong_data
check "the path to the other controller is in standby" wait_until 10 path_is "${scripted_ports[1]}" standby
check "the map state is ok with a standby path" map_is state ok

# The array moves the LUN to the other controller. For a while, neither accepts I/O.
scripted portal "${scripted_ports[0]}" foreign true >/dev/null
write_all 34 &
writer=$!
check "no active controller: the former active path enters standby" wait_until 10 path_is "${scripted_ports[0]}" standby
check "no active controller: status suggests enabling AVT" eval 'ctl status | grep -q "hint: .*AVT"'
scripted portal "${scripted_ports[1]}" foreign false >/dev/null
check "the writes succeed once the other controller is active" wait "$writer"
check "the path to the newly active controller is up" eval 'wait_until 10 path_is "${scripted_ports[1]}" up'
