#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Compares how iscsiadm and multipath treat generated command lines with the originals; see differential.sh.
# Usage: arguments.sh [SEED]
set -eu
here=$(dirname "$0")
list=$(mktemp -p "${PATHD_TEST_BUILD:-$here/../../../build-test}") # a guest has its own /tmp
trap 'rm -f "$list"' EXIT
python3 "$here/differential/arguments.py" "${1:-1}" >"$list"
"$here/differential.sh" "$list"
