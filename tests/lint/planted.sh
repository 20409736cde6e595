#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# new-files.sh fails for a finding in a new file of each language, and ignores older files. It runs here in a clone
# that has the files of release 0.5.0 and today's tests/lint/.
set -u
source=$(cd "$(dirname "$0")/../.." && pwd)
export PATHD_TEST_BUILD=${PATHD_TEST_BUILD:-$source/build-test}
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
. "$source/tests/lib/checks.sh"

# shellcheck disable=SC2046 # a Git hook sets variables that name the real repository
unset $(git rev-parse --local-env-vars)
git clone -q --shared --no-checkout "$source" "$work/tree" && cd "$work/tree" &&
	git checkout -q "$(sed -n 's/^release=//p' "$source/tests/lint/list-files")" &&
	cp -r "$source/tests/lint" tests && echo /tests/lint/ >>.git/info/exclude || exit 1

failed_linters() { tests/lint/new-files.sh | sed -n 's/^not ok \([^ ]*\) .*/\1/p; /^skip /p' | xargs; }
plant() { # LINTER FILE GOOD-TEXT BAD-TEXT
	echo "$3" >"$2"
	check "$1 accepts a correct $2" eval "tests/lint/new-files.sh | grep '^ok $1 '"
	echo "$4" >"$2"
	equals "$1 rejects a finding in $2" "$(failed_linters)" "$1"
	rm "$2"
}

equal='#include <string.h>
int is_equal(const char *a, const char *b);
int is_equal(const char *a, const char *b) { return strcmp(a, b) == 0; }'
plant clang-tidy pathd/util/planted.c "$equal" "${equal/== 0/== 1}"
plant clang-tidy tests/unit/pathd/util/test-planted.c "$equal" "${equal/== 0/== 1}"
inline='#pragma once
static inline int is_equal(int a, int b) { return a == b; }'
plant clang-tidy pathd/util/planted.h "$inline" "${inline/a == b/a == b \&\& a == a}"
plant shellcheck tools/planted $'#!/bin/sh\ncd "$1" || exit' $'#!/bin/sh\ncd $1 || exit'
plant shellcheck tests/lib/planted.sh 'cd "$1" || exit' 'cd "$1"'
plant pyflakes tests/lib/planted.py $'import os\nprint(os.sep)' 'import os'
plant pyflakes tests/bench/planted $'#!/usr/bin/env python3\nprint(1)' $'#!/usr/bin/env python3\nprint(os.sep)'
plant ESLint tests/cockpit/planted.js 'console.log(1);' 'consol.log(1);'
# dom.js has no types, which must not count against a file that imports it.
typed='import { formatBytes } from "./dom.js";
/** @param {number} blocks */
export const formatBlocks = blocks => formatBytes(blocks * 512);'
plant tsc tools/cockpit/planted.js "$typed" "${typed/number/string}"
plant tsc tools/cockpit/planted.js "$typed" "${typed/@param/}"

echo 'import os' >>tests/lib/coverage.py
git mv tests/lib/coverage.py tests/lib/renamed.py
echo 'import os' >>tests/lib/layers.py
equals "a finding in an older file is ignored, also after a rename" "$(failed_linters)" ""
echo 'import os' >tests/lib/planted.py
git add tests/lib/planted.py && git -c user.name=test -c user.email=test@pathd.invalid -c commit.gpgsign=false commit -qam plant
equals "a committed file is still new" "$(tests/lint/list-files python --new)" tests/lib/planted.py
