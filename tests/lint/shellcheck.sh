#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks all shell scripts with shellcheck. Suppress a false finding with a directive on the line before it, and
# give the reason there.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/checks.sh
. tests/lib/checks.sh
. tests/lint/lib.sh
needs shellcheck git

mapfile -t scripts < <(tests/lint/list-files shell)
at_least "there are scripts to check" ${#scripts[@]} 1
finds_nothing "shellcheck finds nothing" run_shellcheck "${scripts[@]}"
