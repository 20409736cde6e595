#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: a LUN accepts 32 commands at a time and rejects more with TASK SET FULL, although the iSCSI
# command window is larger (as with SCST). Each command takes 20 ms. A client keeps 128 requests
# outstanding.
# Right result: pathd lowers its queue depth and serves requests in order of arrival. A request should
# wait about 80 ms; the limit here is 2 s.
. "$(dirname "$0")/lib/host.sh"
fails_today longest-ms

start_model 127.0.0.1:3260 <<'PY'
class Case(Target):
    running = 0
    async def before(self, link, command):
        if command.kind not in (READ, WRITE):
            return None
        if self.running >= 32:
            self.log("full")
            return TASK_SET_FULL
        self.running += 1
        try:
            await asyncio.sleep(0.02)
        finally:
            self.running -= 1
PY
setup log_in 127.0.0.1
run_fio 8 --rw=randread --iodepth=128
setup target_logged full
expect fio-error "$fio_error" 0
expect_at_most longest-ms "$longest_ms" 2000
finish
