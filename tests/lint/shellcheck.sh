#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks all shell scripts with shellcheck. Suppress a false finding with a directive on the line before it, and
# give the reason there.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/checks.sh
. tests/lib/checks.sh
needs shellcheck git

# Files without a "#!" line are sourced by bash.
programs=() libraries=()
while read -r file; do
	read -r line <"$file"
	if [[ $line =~ ^#!.*[/\ ](ba)?sh( |$) ]]; then
		programs+=("$file")
	elif [[ $file =~ \.(ba)?sh$|^tests/cluster/[-a-z]+$|^packaging/completion/pathctl$ ]]; then
		libraries+=("$file")
	fi
done < <(git grep -lI '')

findings() { shellcheck --format=gcc "$@" 2>&1 | tee -a /dev/stderr | head -n 5; } # the log gets all of them
at_least "there are programs to check" ${#programs[@]} 1
equals "shellcheck finds nothing in the programs" "$(findings "${programs[@]}")" ""
equals "shellcheck finds nothing in the libraries" "$(findings --shell=bash "${libraries[@]}")" ""
