#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that no stable name has been removed: pathd.conf options, pathctl subcommands and options, Varlink
# methods and fields (which are also the --json fields), events, causes and metrics. Usage: promises.sh BUILD [--print]
# For a release, add the new names with: promises.sh BUILD --print >tests/docs/promised-names
set -u
export LC_ALL=C
here=$(cd "$(dirname "$0")" && pwd)

print_names() { # BUILD
	"$1/pathd/pathd" --help-config | sed -nE 's/^\[([a-z]+)\]$/\1/; T option; h; b
		:option; s/^#([a-z0-9-]+) =.*/\1/; T; G; s/(.*)\n(.*)/pathd.conf [\2] \1/p'
	"$1/tools/pathctl" help --list | while read -r noun verb options; do
		[ "$verb" != - ] || verb=''
		printf '%s\n' "pathctl $noun${verb:+ $verb}"
		for option in $options; do
			case $option in --json | --socket= | --timeout= | --ascii | --help) continue ;; esac # global options
			printf '%s\n' "pathctl $noun${verb:+ $verb} ${option%=}"
			[ "$option" != --output= ] || "$1/tools/pathctl" $noun $verb --output '' --json 2>/dev/null |
				jq -r '.parameters.allowed[]' |
				sed "s/^ */pathctl $noun${verb:+ $verb} --output /"
		done
	done
	awk '{
		sub(/#.*/, "")
		while (match($0, /(type|method|error) [A-Za-z]+|[a-z_0-9]+:/)) {
			word = substr($0, RSTART, RLENGTH)
			$0 = substr($0, RSTART + RLENGTH)
			if (sub(/^[a-z]+ /, "", word))
				owner = word
			print "org.pathd." owner (word == owner ? "" : " " word)
		}
	}' "$here/../../include/org.pathd.varlink"
	tr -d '\\' <"$1/pathd/core/pathd-events.7" | sed -nE '/^\.TP$/ { n; s/^\.B /event /p }; s/^%/cause /p'
	grep -oP '"\Kpathd_[a-z_]+' "$here/../../tools/metrics/table.c" | sed 's/^/metric /'
}

names=$(print_names "$1" | sort -u)
if [ "${2:-}" = --print ]; then
	echo "$names"
	exit
fi
gone=$(comm -13 <(echo "$names") <(sort "$here/promised-names"))
if [ -z "$gone" ]; then
	echo "ok all stable names exist"
else
	echo "not ok all stable names exist: missing: $(echo "$gone" | paste -sd,)"
fi
