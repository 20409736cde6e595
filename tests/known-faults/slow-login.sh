#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: the target restarts. All hosts reconnect at the same time, so each login takes 5 s, well
# within login-timeout (15 s) and response-timeout (10 s).
# Right result: I/O continues within 15 s. pathd does not abandon logins that are still in progress.
. "$(dirname "$0")/lib/host.sh"
fails_today read=timeout login-attempts

start_model 127.0.0.1:3260 <<'PY'
class Case(Target):
    async def before_login(self, link):
        if self.flag("slow"):
            self.log("attempt")
            await asyncio.sleep(5)
PY
setup log_in 127.0.0.1
sleep 6 # a session that fails sooner is treated as flapping
set_flag slow
restart_model 127.0.0.1:3260
io 15 "read 0 4k"
expect read "$result" ok
expect_at_most login-attempts "$(grep -cx attempt "$work/target.log")" 3
finish
