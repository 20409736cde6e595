#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Coverage-guided fuzzing: SECONDS in all for the decoders, and half of that for each simulation.
# Usage: libfuzzer.sh CLANG-BUILD SECONDS
. "$(dirname "$0")/lib.sh"

for name in $(fuzzer_names); do
	seconds=$(($2 / 20 + 1))
	! is_simulation "$name" || seconds=$(($2 / 2))
	mkdir "$work/$name"
	run_fuzzer "$1" "$name" -max_total_time=$seconds -timeout=300 "$work/$name" "$fuzz_source/corpus/$name"
done
