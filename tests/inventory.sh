#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Finds tests that would never run: a source file that no meson.build lists, or a script that
# tests/schedule does not list. Usage: inventory.sh BUILD-WITH-UNIT-TESTS
set -u
tests=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=tests/lib/checks.sh
. "$tests/lib/checks.sh"
cd "$tests" || exit 1

missing_from() { grep -vxFf <(echo "$1") | xargs; } # LIST: the lines of standard input that are not in it

built=$(meson introspect "$1" --targets | jq -r '.[].target_sources[].sources[]?' | xargs realpath -m --relative-to=.)
equals "every source of the unit tests and fuzzers is built" "$(find unit fuzz -name '*.c' | missing_from "$built")" ""

listed=$(grep -v '^#' schedule | grep -oE '[-a-z0-9/]+\.sh')
equals "every script is in tests/schedule" "$(ls {cli,cockpit,docs,engine,gates,tsan,package,portability,boot,scenarios,cluster,fuzz}/*.sh \
	{kernel/scenarios,kernel/long,cluster/long,lint}/*.sh ./*.sh | sed 's,^\./,,; /\/lib\.sh$/d' | missing_from "$listed")" ""
equals "every benchmark is in tests/schedule" "$(find bench -maxdepth 1 -type f ! -name '*.*' ! -name compare ! -name chart ! -name 'plot-*' \
	-printf '%f\n' |
	missing_from "$(sed -nE 's,.*bench/smoke\.sh ([^ ]+).*,\1,p' schedule)")" ""
equals "the names in tests/schedule are unique" "$(awk -f lib/schedule.awk schedule | cut -d' ' -f1 | sort | uniq -d)" ""
