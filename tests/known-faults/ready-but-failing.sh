#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: the backing store of a target is unavailable for up to 40 s. TEST UNIT READY succeeds on
# both paths, but every read and write fails with LOGICAL UNIT COMMUNICATION FAILURE (2/08/00).
# Right result: a write waits, as it would without any path, and then succeeds. Meanwhile the state in
# `pathctl status` is not ok.
. "$(dirname "$0")/lib/host.sh"
fails_today write=1 state=ok

start_model 127.0.0.{1,2}:3260 <<'PY'
class Case(Target):
    async def before(self, link, command):
        if command.kind and self.flag("offline"):
            self.log("rejected")
            return check(2, 0x08, 0)
PY
setup log_in 127.0.0.1
set_flag offline
# Unlike qemu-io, this client sends no flush after the write.
spawn client.log timeout 60 /usr/bin/python3 -m nbd -u "$(uri "$map")" -c 'h.pwrite(bytes(4096), 0)'
client_pid=$spawned
setup wait_until 2 target_logged rejected
sleep 5
expect state "$(daemon_state)" 'degraded|failed'
within 35 has_exited "$client_pid"
clear_flag offline
expect_success write wait "$client_pid"
finish
