#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: gotgt, a target for container volumes, deviates from RFC 7143 in three harmless ways. Its
# Login Response has ISID 0 and TSIH 0. It copies StatSN from the ExpStatSN of the request, so numbers
# repeat when several commands are outstanding. libiscsi works with all three.
# Right result: discovery, login and parallel reads work with each deviation.
. "$(dirname "$0")/lib/host.sh"
fails_today isid=login-failed tsih=login-failed statsn

start_model 127.0.0.1:3260 <<'PY'
class Case(Target):
    def session_id(self, isid, tsih):
        return 0 if self.flag("isid") else isid, 0 if self.flag("tsih") else tsih
    def stat_sn(self, link, request):
        return number(request, 28, 4) if self.flag("statsn") else link.stat_sn
PY
reads=("aio_read -q "{8..128..8}"k 4k" aio_flush)
for deviation in isid tsih statsn; do
	set_flag $deviation
	device=iscsi://127.0.0.1/$iqn/0 setup io_succeeds 20 "${reads[@]}"
	result=login-failed
	log_in 127.0.0.1 --timeout 20 && [ -n "$map" ] && io 10 "${reads[@]}"
	expect $deviation "$result" ok
	end_pathd
	rm -rf "$work/state"
	clear_flag $deviation
done
finish
