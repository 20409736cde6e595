#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that every event and cause name that a test script passes to lib/conditions.sh exists. A stale
# name would otherwise be found only by running that test, or never if a failure is the expected result.
set -u
cd "$(dirname "$0")" || exit
# shellcheck source=tests/lib/conditions.sh
. lib/conditions.sh

report() { # NAME FINDINGS
	if [ -z "$2" ]; then echo "ok $1"; else echo "not ok $1: $(echo "$2" | paste -sd' ')"; fi
}
search() { # REGEX: it can span lines
	grep -rIzoP --exclude={conditions,condition-names}.sh --exclude='*.md' --exclude-dir={unit,fuzz} "$1" . | tr '\0' '\n'
}
space='(?:[ \t]|\\\n)+' # includes line continuations
word='(?:"(?:[^"\\]|\\.)*"|[^\s"]+)'

is_problem_name() { is_event_name "$1" || is_cause_name "$1"; } # NAME

# Prints FILE:NAME for each literal name after PREFIX that PREDICATE rejects. Names that start with
# "no-such-" are unknown on purpose.
unknown_names() { # PREDICATE PREFIX
	local uses use
	# A double quote before PREFIX starts the name of a check, unless it follows eval.
	uses=$(search "(?:(?<![\w\"])|(?<=eval \"))$2$space(?:\\\\?\"|')?\K(?!no-such-)[a-z][\w-]*(?![\w\$-])" | sort -u)
	[ -n "$uses" ] || echo "the search found no use"
	for use in $uses; do
		"$1" "${use##*:}" || echo "$use"
	done
}

report "tests use only existing event names" "$(unknown_names is_event_name '(has_event|event_count|\.event [!=]=)')"
report "tests use only existing problem names" "$(unknown_names is_problem_name '(has_problem|problem_count)')"
report "tests use only existing cause names" \
	"$(unknown_names is_cause_name "(has_cause|fails_with$space$word|\.cause [!=]=)")"
report "no test negates has_event, has_problem or has_cause" "$(search '! +has_(event|problem|cause) \S+')"
report "a noun, state or Varlink error is not accepted as a name" \
	"$(for name in map waiting failed; do is_event_name $name && echo $name; done; is_cause_name Busy && echo Busy)"
