#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that the chart in README.md shows the recorded measurements.
set -u
source=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/lib/checks.sh
. "$source/tests/lib/checks.sh"

chart() { "$source/tests/bench/chart"; }

equals "comparison.svg is drawn from comparison.txt" \
	"$(chart <"$source/docs/comparison.txt" | cmp - "$source/docs/comparison.svg" 2>&1)" ""
refused "a missing figure is an error" kernel-black-median 1 chart </dev/null
