#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: iscsiadm logs in without credentials to a LIO target that requires CHAP.
# Right result: exit status 24 (authorization failure), which Trident, vdsm and Ansible use to
# distinguish this error from a network failure.
. "$(dirname "$0")/lib/front-ends.sh"
fails_today exit-status=4

iscsiadm -m node -T $chap -l
expect exit-status $? 24
finish
