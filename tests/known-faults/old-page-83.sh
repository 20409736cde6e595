#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: an old array returns VPD page 0x83 in the SCSI-2 format: a 16-byte NAA 6 identifier
# without a descriptor header.
# Right result: one map has both paths, and its WWID is the one that udev's scsi_id computes.
. "$(dirname "$0")/lib/host.sh"
fails_today usable-paths=1 wwid

start_model 127.0.0.{1,2}:3260 <<'PY'
class Case(Target):
    def pages(self, link, lun):
        return {0x80: b"000123450678", 0x83: bytes.fromhex("60060480000123456789533030303031")}
PY
setup log_in 127.0.0.1
within 3 has_usable "$map" 2
expect usable-paths "$(usable_paths "$map")" 2
expect wwid "$(map_field "$map" identity)" 360060480000123456789533030303031
finish
