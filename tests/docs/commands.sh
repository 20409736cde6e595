#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that every pathctl command line in README.md, the tutorial and howto/ uses existing
# subcommands and options, and that the source files which the documentation names exist.
# Usage: commands.sh BUILD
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

for page in "$source"/README.md "$source"/docs/tutorial.md "$source"/docs/howto/*.md; do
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

# Print the names of source files and directories in a page. A name may be a pattern.
sources_of() { # PAGE
	case $1 in
	*.svg) sed -nE 's/.*class="source"[^>]*>([^<]*)<.*/\1/p' "$1" | tr -s ', ' '\n' ;;
	*) grep -oE '`[a-z][-a-zA-Z0-9_/*]*(\.[ch]|/[-a-zA-Z0-9*]+\.(md|sh)|/)`' "$1" | tr -d '`' ;;
	esac
}
# Print the directories of the tree in architecture.md. Each level is indented by two spaces.
directories_of_tree() {
	sed -n '/^## Directories/,/^## /p' "$source/docs/architecture.md" | awk 'match($0, /^ *[a-z][-a-z\/]*\/( |$)/) {
		depth = (index($0, $1) - 1) / 2
		print path[depth] = path[depth - 1] $1 }'
}
# Check that each name on standard input exists, relative to the source tree, include/, pathd/ or DIRECTORY.
check_sources() { # WHAT DIRECTORY
	local name root count=0 missing=''
	while read -r name; do
		count=$((count + 1))
		name=${name%/} # compgen accepts any name that ends with a slash
		for root in . include pathd "$2"; do
			compgen -G "$root/$name" >/dev/null && continue 2
		done
		missing+=" $name"
	done
	if [ $count -gt 0 ] && [ -z "$missing" ]; then
		echo "ok $1 names only source files that exist"
	else
		echo "not ok $1 names only source files that exist:${missing:- it names none}"
	fi
}

cd "$source" || exit 1
directories_of_tree | check_sources "the tree in docs/architecture.md" .
for page in docs/{architecture.md,architecture.svg,hacking.md} $(find include initiator dsm policies pathd tools -name README.md | sort); do
	sources_of "$page" | check_sources "$page" "$(dirname "$page")"
done
sources_of <(cat docs/{design,explanation}/*.md) | check_sources "docs/design/ and docs/explanation/" .
