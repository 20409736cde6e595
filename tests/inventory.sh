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

# Prints the unit tests whose name does not start with that of their source directory, or of a file in it.
misplaced_unit_tests() {
	local test directory subject
	for test in $(cd unit && find ./* -name 'test-*.c'); do
		directory=../$(dirname "$test")
		for subject in "$directory" "$directory"/*.[ch]; do
			[ -e "$subject" ] || continue
			subject=$(basename "${subject%.[ch]}")
			[[ ${test##*/} != test-${subject}[-.]* ]] || continue 2
		done
		echo "$test"
	done
}
equals "tests/unit mirrors the source tree" "$(misplaced_unit_tests | xargs)" ""
first_case=$(CMOCKA_MESSAGE_OUTPUT=TAP "$1/tests/unit/test-hex" | sed -n 's/^ok 1 - //p')
equals "a unit test program can run one case" \
	"$(CMOCKA_TEST_FILTER=$first_case CMOCKA_MESSAGE_OUTPUT=TAP "$1/tests/unit/test-hex" | grep '^ok')" "ok 1 - $first_case"

listed=$(grep -v '^#' schedule | grep -oE '[-a-z0-9/]+\.sh')
equals "every script is in tests/schedule" "$(ls {cli,cockpit,docs,engine,gates,tsan,package,portability,boot,scenarios,cluster,fuzz}/*.sh \
	{kernel/scenarios,kernel/long,cluster/long,lint}/*.sh ./*.sh | sed 's,^\./,,; /\/lib\.sh$/d' | missing_from "$listed")" ""
equals "every benchmark is in tests/schedule" "$(find bench -maxdepth 1 -type f ! -name '*.*' ! -name compare ! -name chart ! -name 'plot-*' \
	-printf '%f\n' |
	missing_from "$(sed -nE 's,.*bench/smoke\.sh ([^ ]+).*,\1,p' schedule)")" ""
equals "the names in tests/schedule are unique" "$(awk -f lib/schedule.awk schedule | cut -d' ' -f1 | sort | uniq -d)" ""
