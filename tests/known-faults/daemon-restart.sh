#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: a package upgrade stops the daemon for a moment. Sessions and maps stay in the kernel.
# Right result: `iscsiadm -m session` and `multipath -ll` list them, as the original programs do without
# their daemons. Pacemaker's iscsi agent reports that the resource is running.
. "$(dirname "$0")/lib/front-ends.sh"
fails_today sessions-listed=0 agent-monitor=7

monitor() {
	OCF_ROOT=/usr/lib/ocf OCF_RESOURCE_INSTANCE=disk OCF_RESKEY_portal=$first OCF_RESKEY_target=$two \
		/usr/lib/ocf/resource.d/heartbeat/iscsi monitor
}
log_in_two
setup monitor
if [ "$PEER" = pathd ]; then end_pathd; else kill -9 "$multipathd_pid" "$iscsid_pid"; fi
expect sessions-listed "$(iscsiadm -m session | grep -c " $two ")" 2
expect maps-listed "$(multipath -ll | grep -c "^$wwid ")" 1
expect_success agent-monitor monitor
finish
