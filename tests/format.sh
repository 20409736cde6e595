#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The C sources follow .clang-format. To correct a file, run: clang-format-14 -i FILE
set -u
cd "$(dirname "$0")/.." || exit 1
# shellcheck source=tests/lib/checks.sh
. tests/lib/checks.sh
needs clang-format-14 git

mapfile -t sources < <(git ls-files '*.c' '*.h')
at_least "there are sources to check" ${#sources[@]} 1
equals "clang-format would change no file" \
	"$(clang-format-14 --dry-run "${sources[@]}" 2>&1 | sed -nE 's/^([^ :]+):.* (warning|error): .*/\1/p' | uniq | xargs)" ""
