#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests a target that violates the protocol during verified I/O: rejected commands, missing responses and
# wrong digests. pathd abandons the connection or the command; no I/O may fail and no data may be corrupted.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs fio jq python3

scripted_portals=2 start_scripted --lun 0=unit-a,33554432 --set digests=true || exit 1
start_pathd - <<CONF
[session]
header-digest = crc32c
data-digest = crc32c
path-timeout = 10s
[map]
marginal-failures = 0
CONF
check "login creates a map" attach "${scripted_ports[0]}"
check "two paths are usable" wait_until 5 has_usable "$map" 2
equals "digests are negotiated" "$(ctl session list --json | jq '[.sessions[].agreed | select(.header_digest and .data_digest)] | length')" 2
drops() { ctl session list --json | jq '[.sessions[].drops] | add'; }
digest_errors() { ctl session list --json | jq '[.sessions[].stats.digest_errors] | add'; }

none_is_left() { scripted left "$1" | grep -q "^ok left 0 "; } # WHAT
lost_since() { [ $(($(drops) - $1)) -ge "$2" ]; } # DROPS-BEFORE COUNT
broken() { # NAME LOST-CONNECTIONS WHAT: inject the violation three times under I/O
	local name=$1 lost=$2 before round
	before=$(drops)
	light_traffic 300 || return
	for round in 1 2 3; do
		scripted once "$3" 1 >/dev/null
		wait_until 5 none_is_left "$3"
		[ "$lost" = 0 ] || wait_until 5 lost_since "$before" "$round"
		wait_until 5 has_usable "$map" 2
	done
	check "$name: both paths recover" wait_until 8 has_usable "$map" 2
	stop_traffic "$name: no I/O error"
	equals "$name: number of dropped connections" $(($(drops) - before)) "$lost"
}
broken "Reject PDU" 0 reject
broken "StatSN gap" 0 wrong-statsn
broken "header digest error" 3 header-digest
broken "data digest error" 0 data-digest
check "digest errors are counted" eval '[ "$(digest_errors)" -ge 3 ]'

# A target that rejects every command must not block a client indefinitely.
check "set the no-path timeout to 1000 ms" ctl map set "$map" --no-path 1s
scripted once reject 1000000 >/dev/null
refused "a read fails if the target rejects every command" "rror" 1 \
	timeout 60 qemu-io -f raw -c "read 0 4k" "$(uri "$map")"
scripted once reject 0 >/dev/null
check "reads succeed once the target stops rejecting commands" wait_until 10 timeout 5 qemu-io -f raw -c "read 0 4k" "$(uri "$map")"
check "both paths recover after the rejections" wait_until 10 has_usable "$map" 2
