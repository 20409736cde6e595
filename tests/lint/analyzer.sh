#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs the clang static analyzer on the product code. Usage: analyzer.sh BUILD
set -u
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=tests/lib/checks.sh
. "$here/../lib/checks.sh"
needs clang-22 python3

findings=$("$here/analyzer.py" "$1") || : "${findings:=the analyzer failed; see the log}"
equals "the clang analyzer finds nothing" "$(head -n 5 <<<"$findings")" ""
