#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: a LUN has two paths. One gateway is waiting for a lock and responds to every read and
# write with BUSY, but responds normally to TEST UNIT READY and NOP-Out. The other gateway is healthy.
# Right result: after a few seconds of BUSY, pathd sends the request on the other path.
. "$(dirname "$0")/lib/host.sh"
fails_today writes=timeout

start_model 127.0.0.{1,2}:3260 <<'PY'
class Case(Target):
    async def before(self, link, command):
        if command.kind and link.group == 2 and self.flag("busy"):
            self.log("busy")
            return BUSY
PY
setup log_in 127.0.0.1
setup wait_until 2 has_usable "$map" 2
set_flag busy
io 20 "write "{0,4,8,12,16,20,24,28}"k 4k"
setup target_logged busy
expect writes "$result" ok
finish
