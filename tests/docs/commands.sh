#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that every pathctl command line in README.md, the tutorial, microsoft.md and howto/ uses existing
# subcommands and options. Usage: commands.sh BUILD
set -u
source=${PATHD_SOURCE:-$(cd "$(dirname "$0")/../.." && pwd)}
list=$("$1/tools/pathctl" help --list)

# Print the lines of code blocks without comments, and inline code, including spans that cross a line break.
commands_of() { # PAGE
	awk '/^ *```/ { inside = !inside; next }
		inside { sub(/(^| )#.*/, ""); print; next }
		{ text = text " " $0 }
		END { count = split(text, spans, "`"); for (i = 2; i <= count; i += 2) print spans[i] }' "$1" |
		grep -oE '(^|[ (])pathctl [^|;&<>)]*' | sed -E 's/^[ (]*pathctl +//'
}
usage_error_of() { # WORD…: print what is wrong with a command
	local known word
	[ "$1" != help ] && [[ $1 != --* ]] || return
	known=$(grep -E -- "^$1 (${2:--}|-) " <<<"$list") || { echo "unknown subcommand '$1 ${2:-}'"; return; }
	for word in "$@"; do
		if [[ $word == --* ]] && ! grep -qE -- " ${word%%=*}(=| |$)" <<<"$known"; then
			echo "unknown option $word"
		fi
	done
}

for page in "$source"/README.md "$source"/docs/{microsoft,tutorial}.md "$source"/docs/howto/*.md; do
	name=${page#"$source/"}
	count=0
	wrong=''
	while read -ra words; do
		count=$((count + 1))
		why=$(usage_error_of "${words[@]}")
		[ -z "$why" ] || wrong+=" '${words[*]}': $why;"
	done < <(commands_of "$page")
	[ $count -gt 0 ] || continue
	if [ -z "$wrong" ]; then
		echo "ok $name: all $count pathctl commands are valid"
	else
		echo "not ok $name: all $count pathctl commands are valid:$wrong"
	fi
done
