#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that the daemon has the probes and probe arguments that the bpftrace scripts use, and that pathd(8)
# documents all probes. Usage: trace.sh BUILD
set -u
build=$1
source=${PATHD_SOURCE:-$(cd "$(dirname "$0")/../.." && pwd)}
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/lib/checks.sh
. "$source/tests/lib/checks.sh"
needs readelf
if grep -q PATHD_WITHOUT_USDT "$build/compile_commands.json"; then
	echo "skip probes: a build with sys/sdt.h (package systemtap-sdt-dev)"
	exit 77
fi

# NAME COUNT-OF-ARGUMENTS
probes=$(LC_ALL=C readelf --notes "$build/pathd/pathd" | awk '$1 == "Provider:" { is_pathd = $2 == "pathd" }
	$1 == "Name:" { name = $2 } is_pathd && $1 == "Arguments:" { print name, gsub(/@/, "") }' | sort -u)
for script in "$source"/packaging/trace/*.bt.in; do
	name=$(basename "$script" .in)
	used=$(awk -F: '/^usdt:/ { probe = $4; count[probe] = 0 }
		{ for (i = 0; i < 10; i++) if ($0 ~ "arg" i && count[probe] <= i) count[probe] = i + 1 }
		END { for (probe in count) if (probe != "") print probe, count[probe] }' "$build/$name")
	check "$name traces the installed daemon" grep -qE '^usdt:/.*/pathd:pathd:' "$build/$name"
	while read -r probe count; do
		at_least "$name: the daemon has probe $probe with the arguments used" \
			"$(awk -v probe="$probe" '$1 == probe { print $2 }' <<<"$probes")" "$count"
	done <<<"$used"
done
equals "pathd(8) documents all probes and their arguments" \
	"$(sed -n '/^\.SH TRACING/,/^\.SH/p' "$source/docs/man/pathd.8" | tr -d '"' |
		awk '$1 == ".BI" { print $2, NF - 2 }' | sort | xargs)" "$(xargs <<<"$probes")"
[ -z "${scenario_failed:-}" ]
