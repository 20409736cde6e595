#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the engine's support for persistent reservations: commands, resets, and held or rejected I/O.
set -u
build=${1:?"usage: reservations.sh BUILD"}
cd "$(dirname "$0")/../.." || exit 1
. tests/targets/targets.sh "$build"
. tests/engine/lib.sh

targets_begin
null_portals=2 start_null --memory --size 64M --mute 2048 || exit 1
check_program reservations-check
finish
