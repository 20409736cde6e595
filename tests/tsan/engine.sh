#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs the engine tests with ThreadSanitizer, to find data races between the main event loop and the I/O thread.
set -u
build=${1:?"usage: engine.sh BUILD"}
cd "$(dirname "$0")/../.." || exit 1
status=0
for script in sessions reservations nbd failover; do
	bash tests/engine/$script.sh "$build" | sed "s/^\(ok\|not ok\|skip\) /&$script: /"
	result=${PIPESTATUS[0]}
	[ "$result" -eq 0 ] || [ "$result" -eq 77 ] || status=1
done
exit $status
