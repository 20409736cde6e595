#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs the fault simulation on COUNT seeds. Different values of BATCH select different seeds.
# Usage: faults.sh BUILD BATCH COUNT
. "$(dirname "$0")/lib.sh"

if "$1/tests/fuzz/simulate-faults" $((($2 - 1) * $3)) "$3" >&2; then
	ok "I/O keeps flowing under $3 combinations of faults"
else
	not_ok "I/O keeps flowing under $3 combinations of faults" "repeat a seed with: $1/tests/fuzz/simulate-faults SEED"
	fatal "the fault simulation failed"
fi
