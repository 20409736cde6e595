#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs every fuzzer on its seed corpus and on random mutations of it, without libFuzzer.
# Usage: replay.sh BUILD
. "$(dirname "$0")/lib.sh"

for name in $(fuzzer_names); do
	runs=5000
	! is_simulation "$name" || runs=200
	run_fuzzer "$1" "$name" -runs=$runs "$fuzz_source/corpus/$name"/*
done
