#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests sessions, single commands and maps through the data plane's operations table.
set -u
build=${1:?"usage: sessions.sh BUILD"}
cd "$(dirname "$0")/../.." || exit 1
. tests/targets/targets.sh "$build"
. tests/engine/lib.sh

targets_begin
null_portals=2 start_null --memory --size 64M || exit 1
check_program sessions-check
finish
