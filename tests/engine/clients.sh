#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the guarantees for an NBD client while other clients connect and disconnect.
set -u
build=${1:?"usage: clients.sh BUILD"}
cd "$(dirname "$0")/../.." || exit 1
. tests/targets/targets.sh "$build"
. tests/engine/lib.sh

targets_begin
start_null --memory --size 64M --block 4096 || exit 1
large_port=${null_ports[0]}
null_portals=2 start_null --memory --size 64M --mute 2048 || exit 1
scripted_portals=2 start_scripted || exit 1
scripted fault 0 00 3 02 13 0c 02 >/dev/null # TEST UNIT READY: an earlier write failed
scripted fault 0 35 2 00 >/dev/null
scripted fault 0 35 1 02 01 17 01 >/dev/null # SYNCHRONIZE CACHE: recovered
scripted fault 0 8a 1 02 06 3f 03 >/dev/null # WRITE: inquiry data has changed
scripted fault 0 88 1 02 06 3f 0e >/dev/null # READ: reported LUNs data has changed
check_program clients-check "PATHD_PORTAL_LARGE=127.0.0.1:$large_port" \
	"PATHD_PORTAL_FAULTY=127.0.0.1:${scripted_ports[0]}" \
	"PATHD_PORTAL_FAULTY_TOO=127.0.0.1:${scripted_ports[1]}"
finish
