#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs a benchmark in a short form and checks that it produces every figure. A missed goal is not a
# failure here, because other tests share the machine.
# Usage: smoke.sh BENCHMARK BUILD [OPTION...]
set -u
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/lib/checks.sh
. "$(dirname "$0")/../lib/checks.sh"

mkdir -p "$2/kernel" && ln -sfn ../../linux "$2/kernel/linux" # the kernel that tests/run has downloaded
"$(dirname "$0")/$1" --build "$2" --rounds 1 "${@:3}" >"$work/figures" 2>"$work/errors"
status=$?
cat "$work/figures" "$work/errors" >&2
grep -h '^\(skip\|not ok\) ' "$work/figures" "$work/errors"
at_least "the benchmark prints figures" "$(grep -c '^figure ' "$work/figures")" 1
equals "every figure has a value" "$(awk '$1 == "figure" && $3 == "none" { print $2 }' "$work/figures" | xargs)" ""
equals "the shell reports no error" "$(grep -m1 -E ': line [0-9]+: [^ ]' "$work/errors")" ""
equals "the exit status agrees with the figures" $status "$(grep -cm1 '^figure .* miss$' "$work/figures")"
