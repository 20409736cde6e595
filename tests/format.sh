#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The C sources follow .clang-format. To correct a file, run: clang-format-14 -i FILE
# Markdown prose has at most 100 columns.
set -u
cd "$(dirname "$0")/.." || exit 1
# shellcheck source=tests/lib/checks.sh
. tests/lib/checks.sh
needs clang-format-14 git

mapfile -t sources < <(git ls-files '*.c' '*.h')
at_least "there are sources to check" ${#sources[@]} 1
equals "clang-format would change no file" \
	"$(clang-format-14 --dry-run "${sources[@]}" 2>&1 | sed -nE 's/^([^ :]+):.* (warning|error): .*/\1/p' | uniq | xargs)" ""

# Code blocks and tables are exempt, and so is a line that holds only one link or code span.
equals "Markdown prose is wrapped at 100 columns" "$(git ls-files '*.md' | xargs perl -CSD -nle '
	$code = !$code if /^ *```/;
	$text = s/\[[^]]*\]\([^)]*\)|`[^`]*`/x/gr;
	print "$ARGV:$." if length > 100 && !$code && !/^ *\|/ && $text !~ /^ *([-*] |\d+\. )?\S+$/;
	close ARGV if eof' | xargs)" ""
