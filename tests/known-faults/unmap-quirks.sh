#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: a thin LUN turns WRITE SAME with the UNMAP bit into a discard, which skips partial 64 KiB
# granules; its Block Limits page reports that granularity. It also advertises UNMAP, but rejects the
# command with INVALID FIELD IN CDB (5/24/00).
# Right result: a zeroed range reads as zeroes, because pathd writes the unaligned parts without the
# UNMAP bit. A rejected discard is not an I/O error, because a discard is only a hint.
. "$(dirname "$0")/lib/host.sh"
fails_today zeroed-range=wrong-data discard=error

start_model 127.0.0.1:3260 <<'PY'
class Case(Target):
    def pages(self, link, lun):
        return {**super().pages(link, lun), 0xB2: bytes([0, 0xC4, 2, 0]),
                0xB0: struct.pack(">4xI8xIIIIQ20x", 2048, 65536, 1, 128, 1 << 31, 65536)}
    async def before(self, link, command):
        if command.opcode == 0x42:
            return check(5, 0x24, 0)
        if command.opcode == 0x93:
            first, end = command.lba, command.lba + command.blocks
            if command.cdb[1] & 0x08:
                first, end = -(-first // 128) * 128, end // 128 * 128
            if end > first:
                self.disk(link, 0)[first * 512:end * 512] = bytes((end - first) * 512)
            return GOOD
PY
setup log_in 127.0.0.1
io 20 "write -P 120 0 256k" "write -z -u 4k 128k" "read -P 0 4k 128k"
expect zeroed-range "$result" ok
io 20 "discard 0 1M" "discard 1M 1M"
expect discard "$result" ok
finish
