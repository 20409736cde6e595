#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs the "console" blocks of docs/tutorial.md in the shell of tools/quickstart. Each command must print the lines
# that follow it, and must succeed unless it has the comment "fails". Usage: tutorial.sh BUILD
set -u
source=$(cd "$(dirname "$0")/../.." && pwd)

mask_variable_text() {
	sed -E 's/([A-Z][a-z]{2} [0-9]{2} )?[0-9]{2}:[0-9]{2}:[0-9]{2}/TIME/g; s/\bsd[a-z]\b|\b8:[0-9]+/DISK/g
		s/(█|·)+ +[0-9]+%/BAR/; s/[0-9]+ (IOPS|reads)/N \1/'
}
behaves_as_shown() { # COMMAND EXPECTED-LINES
	local status=0 output line
	[[ $1 != *'# fails' ]] || status=1
	eval "$1" >output.txt 2>&1
	[ $? = $status ] || { echo "wrong exit status: $(<output.txt)"; return 1; }
	[ -n "$2" ] || return 0
	[[ $1 != *'| tail '* ]] || [ "$(<output.txt)"$'\n' = "$2" ] || { echo "other lines: $(<output.txt)"; return 1; }
	output=$'\n'$(mask_variable_text <output.txt)
	while IFS= read -r line; do
		[[ $output == *$'\n'"$line"* ]] || { echo "no '$line' in: $output"; return 1; }
	done < <(mask_variable_text <<<"$2")
}
check_command() { # COMMAND EXPECTED-LINES
	# A reader types slowly enough for the previous command to take effect, so repeat a query until it has.
	if [[ $1 =~ ^(dmsetup|pathctl\ (status|history|events|[a-z]+\ list|pr\ keys)) ]] && wait_until 6 behaves_as_shown "$@"; then
		ok "$1"
	else
		check "$1" behaves_as_shown "$@" || exit
	fi
}
run_tutorial() {
	local line command='' expected=''
	while IFS= read -r line <&3; do
		case $line in
		'$ '* | '```'*)
			[ -z "$command" ] || check_command "$command" "$expected"
			command='' expected=''
			;;&
		'$ '*) command=${line#'$ '} ;;
		[^\`]*) expected+=$line$'\n' ;;
		esac
	done 3< <(sed -n '/^```console$/,/^```$/p' "$source/docs/tutorial.md")
}

[ "$(KERNEL='' KERNEL_SUITE='' "$source/tests/kernel/choose")" = uml ] || { echo "skip tutorial: User-Mode Linux"; exit 77; }
read -ra start < <(grep '^tools/quickstart ' "$source/docs/tutorial.md")
"$source/${start[0]}" "${start[@]:1}" --build "$1" <<<"$(declare -f); run_tutorial"
