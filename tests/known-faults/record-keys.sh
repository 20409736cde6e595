#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: before the login, a caller sets timeouts and iSCSI parameters in the node record. iscsiadm
# accepts them with exit status 0.
# Right result: the session has these values, and `iscsiadm -m session -P 2` prints them.
. "$(dirname "$0")/lib/front-ends.sh"
fails_today noop_out_timeout abort_timeout DataDigest MaxRecvDataSegmentLength replacement_timeout

setup iscsiadm -m node -T $one -o update -n node.session.timeo.replacement_timeout -v 600 \
	-n 'node.conn[0].timeo.noop_out_timeout' -v 20 -n node.session.err_timeo.abort_timeout -v 40 \
	-n 'node.conn[0].iscsi.DataDigest' -v None -n 'node.conn[0].iscsi.MaxRecvDataSegmentLength' -v 65536
setup iscsiadm -m node -T $one -l
sid=$(session_ids $first $one)
session=/sys/class/iscsi_session/session$sid connection=/sys/class/iscsi_connection/connection$sid:0
expect noop_out_timeout "$(<"$connection/ping_tmo")" 20
expect abort_timeout "$(<"$session/abort_tmo")" 40
expect DataDigest "$(<"$connection/data_digest")" 0
expect MaxRecvDataSegmentLength "$(<"$connection/max_recv_dlength")" 65536
expect replacement_timeout "$(iscsiadm -m session -r "$sid" -P 2 | sed -n 's/.*Recovery Timeout: //p')" 600
finish
