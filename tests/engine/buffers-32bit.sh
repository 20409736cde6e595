#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks the size classes of the engine's buffers in a 32-bit program. The compiler evaluates the
# checks, so the host needs neither 32-bit libraries nor a kernel that runs such programs.
set -u
source=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/lib/checks.sh
. "$source/tests/lib/checks.sh"
needs clang-22

echo '#define assert(condition)' >"$work/assert.h"
echo 'void free(void *); void *aligned_alloc(__SIZE_TYPE__, __SIZE_TYPE__);' >"$work/stdlib.h"
size_of() { # BYTES: prints the result of buffer_size()
	printf '#include <pathd/engine/buffers.c>\nsize_t probe(void) { return buffer_size(%s); }\n' "$1" |
		clang-22 -std=gnu23 --target=arm-linux-gnueabihf -ffreestanding -nostdlibinc -I"$work" -I"$source" \
			-I"$source/include" -O2 -S -emit-llvm -o - -x c - | sed -n '/@probe(/,/^}/s/^ *ret i32 //p'
}
for row in 4096:4096 4097:8192 8192:8192 8193:16384 33554432:33554432; do
	equals "a buffer for ${row%:*} bytes has ${row#*:} bytes" "$(size_of "${row%:*}")" "${row#*:}"
done
