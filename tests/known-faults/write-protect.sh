#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: a LUN is write-protected for a while, as a replica is before its promotion, and then
# becomes writable again. The target sends no unit attention for either change.
# Right result: an event or a problem in `pathctl status` reports the write protection. The map is
# writable again soon after the LUN is: verify-interval is 2 s here.
. "$(dirname "$0")/lib/host.sh"
fails_today protection-reported=no write=error

start_model 127.0.0.{1,2}:3260 <<'PY'
class Case(Target):
    def write_protected(self, link):
        return self.flag("protected")
PY
start_pathd - <<<$'[map]\nverify-interval = 2000\n[session]\nscan-interval = 2000'
setup log_in 127.0.0.1
set_flag protected
io 20 "write 0 4k"
setup test "$result" = error
sleep 2
expect protection-reported "$(reports_condition 'read-only|write-protect')" yes
clear_flag protected
sleep 10
io 20 "write 0 4k"
expect write "$result" ok
setup ctl rescan --all
expect_success write-after-rescan within 5 io_succeeds 20 "write 0 4k"
finish
