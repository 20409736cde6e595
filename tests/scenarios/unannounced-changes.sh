#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The target write-protects a LUN, makes it writable again and grows it, all without a unit attention.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs jq python3 qemu-io

writes() { timeout 60 qemu-io -f raw -c "write $1 4k" "$(uri "$map")"; } # OFFSET

scripted_portals=2 start_scripted --lun 0=volume,16777216 || exit 1
start_pathd - <<<$'[map]\nverify-interval = 300ms'
check "login creates a map" attach "${scripted_ports[0]}"
scripted readonly 0 yes >/dev/null
check "an event reports the write protection" wait_until 30 has_event lun-write-protected
check "a write fails" eval '! writes 0'
scripted readonly 0 no >/dev/null
check "an event reports the end of the write protection" wait_until 30 has_event lun-writable
check "a write succeeds" wait_until 30 writes 0
scripted size 0 33554432 >/dev/null
check "the map grows" wait_until 30 map_is size_bytes 33554432
check "the new space is writable" wait_until 30 writes 30M
