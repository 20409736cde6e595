#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs the simulation of the kernel data plane on COUNT seeds, and on those that have failed in the past.
# Usage: kernel-plane.sh BUILD FIRST-SEED COUNT
. "$(dirname "$0")/lib.sh"

program=$1/tests/unit/test-kernel-simulation
for seed in 122 184 192; do
	check "seed $seed passes" "$program" $seed
done

name="the kernel data plane keeps its rules for $3 seeds"
if "$program" "$2" "$3" >&2; then
	ok "$name"
else
	not_ok "$name" "repeat a seed with: SIMULATION_LOG=1 $program SEED"
	fatal "the simulation of the kernel data plane failed"
fi
