#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs the same command lines against open-iscsi and multipath-tools in one guest, and against pathd's front ends
# in another. Every difference must be listed in a man page.
# Usage: differential.sh [LIST]      default: differential/commands
#
# The lines of a list run in order, in one shell with pipefail. differential/guest.sh describes the targets.
#   COMMAND                      Compare its exit status, its stdout, whether it writes to stderr, and how the
#                                kernel's sessions, disks and maps change.
#   COMMAND ## NAME: ASPECT...   These aspects (status, stdout, stderr, state) must differ, and the others must
#                                not. A man page describes the difference after the comment .\" difference: NAME
#   + COMMAND                    A step that must succeed and is not compared. The state of the previous command is
#                                read after it, so use it to wait for an asynchronous effect.
set -u
here=$(cd "$(dirname "$0")" && pwd)
list=$(readlink -e "${1:-$here/differential/commands}") || exit 2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/lib/checks.sh
. "$here/../../lib/checks.sh"
needs iscsiadm iscsid multipath multipathd /usr/lib/ocf/resource.d/heartbeat/iscsi

declare -A results
for peer in debian pathd; do
	PEER=$peer "$here/../boot" --name "differential-$peer" "$here/differential/guest.sh" "$list" >"$work/$peer"
	status=$?
	grep -v '^result ' "$work/$peer"
	[ $status = 0 ] || exit $status
	while IFS=' ' read -r _ key text; do
		results[$peer:$key]+=${text#|}$'\n'
	done < <(grep '^result ' "$work/$peer")
done

compare() { # NUMBER LINE
	local command=${2%% ## *} name='' expected='' aspect original replacement problems=''
	[ "$command" = "$2" ] || IFS=: read -r name expected <<<"${2##* ## }"
	[ -z "$name" ] || grep -qxF ".\\\" difference: $name" "$here"/../../../docs/man/pathd-{iscsiadm,multipath}.8 ||
		problems+=" no man page lists '$name';"
	[ -n "${results[debian:$1:status]:-}" ] || problems+=" it did not run;"
	for aspect in status stdout stderr state; do
		original=${results[debian:$1:$aspect]:-} replacement=${results[pathd:$1:$aspect]:-}
		if [ "$original" = "$replacement" ] || [[ $aspect = stderr && -n $original && -n $replacement ]]; then
			[[ "$expected " != *" $aspect "* ]] || problems+=" $aspect no longer differs;"
		elif [[ "$expected " != *" $aspect "* ]]; then
			problems+=" $aspect differs;"
			diff -U1 --label "original $aspect" --label "pathd $aspect" <(printf %s "$original") <(printf %s "$replacement") >&2
		fi
	done
	if [ -z "$problems" ]; then ok "line $1: $command"; else not_ok "line $1: $command" "${problems# }"; fi
}

number=0
while IFS= read -r line; do
	number=$((number + 1))
	case $line in '' | '#'* | '+ '*) ;; *) compare $number "$line" ;; esac
done <"$list"
[ -z "${scenario_failed:-}" ]
