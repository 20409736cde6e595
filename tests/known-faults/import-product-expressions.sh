#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: the product in a device section of multipath.conf is a regular expression with alternatives
# or character classes, as is usual for a family of arrays.
# Right result: `pathctl import` imports the section's no_path_retry.
. "$(dirname "$0")/lib/host.sh"
fails_today {alternatives,classes,anchored}=unlisted

expect_imported() { # NAME PRODUCT
	local section='devices {\ndevice {\nvendor "EXAMPLE"\nproduct "%s"\nno_path_retry 18\n}\n}\n'
	expect "$1" "$(printf "$section" "$2" | import_verdict no_path_retry)" imported
}
expect_imported literal ME4
expect_imported alternatives 'ME(4|5)'
expect_imported classes 'MSA [12]0[456]0 .*'
expect_imported anchored '^(RAID|DISK|VRAID)'
finish
