#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: a cloud volume has no volatile cache and no caching mode page. It rejects SYNCHRONIZE
# CACHE with ILLEGAL REQUEST, INVALID COMMAND OPERATION CODE (5/20/00).
# Right result: flushes, FUA writes and a detach succeed, because such a LUN has nothing to flush.
. "$(dirname "$0")/lib/host.sh"
fails_today flush=error fua-write=error

start_model 127.0.0.1:3260 <<'PY'
class Case(Target):
    def write_cache(self, link):
        return None
    async def before(self, link, command):
        if command.kind == FLUSH:
            return check(5, 0x20, 0)
PY
setup log_in 127.0.0.1
setup io_succeeds 20 "read 0 4k"
io 20 "write 0 4k" flush
expect flush "$result" ok
io 20 "write -f 0 4k"
expect fua-write "$result" ok
expect_success detach ctl lun detach "$map"
finish
