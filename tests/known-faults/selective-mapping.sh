#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: a scale-out array has four portals and exports a LUN through only two of them, which is
# the default of such arrays. The host is logged in to all four and attaches the LUN.
# Right result: the attach returns within 10 s, because the other two portals have reported that they
# do not have the LUN.
. "$(dirname "$0")/lib/host.sh"
fails_today attach=124

start_model 127.0.0.{1,2,3,4}:3260 <<'PY'
class Case(Target):
    def execute(self, link, command):
        self.luns = (0,) if link.group <= 2 else ()
        return super().execute(link, command)
PY
setup log_in 127.0.0.1 --scan manual
expect_success attach timeout 10 "${pathctl[@]}" lun attach "$iqn" 0
expect usable-paths "$(usable_paths "$(maps)")" 2
finish
