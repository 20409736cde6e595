#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that the man pages format without warnings and document every option.
# Usage: man.sh BUILD
set -u
build=$1
source=${PATHD_SOURCE:-$(cd "$(dirname "$0")/../.." && pwd)}

for page in "$source"/docs/man/*.[1-8] "$build"/pathd/core/{pathd-events.7,pathd.conf.5}; do
	name=$(basename "$page")
	if ! command -v man >/dev/null; then
		echo "skip $name formats: the command man (package man-db)"
		continue
	fi
	warnings=$(LC_ALL=C.UTF-8 MANROFFSEQ='' MANWIDTH=100 man --warnings -E UTF-8 -l -Tutf8 -Z "$page" 2>&1 >/dev/null)
	if [ -z "$warnings" ]; then
		echo "ok $name formats without a warning"
	else
		echo "not ok $name formats without a warning: $(echo "$warnings" | head -1)"
	fi
done

for option in $("$build/pathd/pathd" --help | grep -oE '^  --[a-z-]+'); do
	if grep -qF -- "${option//-/\\-}" "$source/docs/man/pathd.8"; then
		echo "ok pathd(8) documents $option"
	else
		echo "not ok pathd(8) documents $option: not found"
	fi
done
for option in $(sed -E 's/(pathctl|blockdev) .*//' "$source/docs/man/pathd.8" | grep -oE '\\-\\-[a-z\\-]+' | tr -d '\\' | sort -u); do
	if "$build/pathd/pathd" --help | grep -qF -- "$option"; then
		echo "ok pathd --help lists $option"
	else
		echo "not ok pathd --help lists $option: not found"
	fi
done

missing=$(cat "$source"/docs/man/*.[1-8] "$build"/pathd/core/{pathd-events.7,pathd.conf.5} | tr -d '\\' |
	grep -oE '(howto|explanation)/[a-z-]+\.md' | sort -u | while read -r guide; do [ -e "$source/docs/$guide" ] || echo "$guide"; done)
if [ -z "$missing" ]; then
	echo "ok the guides that the man pages refer to exist"
else
	echo "not ok the guides that the man pages refer to exist: missing:" $missing
fi

# pathd.conf(5) has each option once, either among the common or among the advanced ones.
options_in() { tr -d '\\' | sed -nE 's/^fB([a-z0-9-]+)fR =.*/\1/p' | sort; }
page=$build/pathd/core/pathd.conf.5
differences=$(comm -3 <(options_in <"$page") <("$build/pathd/pathd" --help-config | sed -nE 's/^#([a-z0-9-]+) =.*/\1/p' | sort))
if [ -z "$differences" ] && sed '/^\.SH ADVANCED/q' "$page" | options_in | grep -qx policy &&
	sed -n '/^\.SH ADVANCED/,$p' "$page" | options_in | grep -qx quirks; then
	echo "ok pathd.conf(5) has each option once, and the common ones first"
else
	echo "not ok pathd.conf(5) has each option once, and the common ones first:" ${differences:-wrong order}
fi

# Every state that `pathctl pr status` can print must be documented.
for state in $(sed -n 's/.*\[DSM_DISK_[A-Z_]*\] = "\(.*\)",/\1/p' "$source/dsm/pr/cluster-disk.c" | grep . || echo none); do
	if sed -n '/^\.SH STATES/,$p' "$source/docs/man/pathd-cluster.7" | tr -d '\\' | grep -qE "^\.BR? (\S+ \"(, | \()\" )?$state\b" &&
		grep -q "^#   $state:" "$source/include/org.pathd.varlink"; then
		echo "ok pathd-cluster(7) and the API explain the state $state"
	else
		echo "not ok pathd-cluster(7) and the API explain the state $state: not found"
	fi
done

# For the other programs, the long options must match those in the man page.
compare_options() { # PROGRAM PAGE
	local name help page
	name=$(basename "$1")
	help=$("$1" --help 2>&1 | grep -oE -- '--[a-z][a-z-]*' | sort -u)
	page=$(sed -n '/^\.SH OPTIONS/,/^\.SH/p' "$source/docs/man/$2" | tr -d '\\' | grep -oE -- '--[a-z][a-z-]*' | sort -u)
	if [ -n "$help" ] && [ "$help" = "$page" ]; then
		echo "ok $2 documents the options of $name"
	else
		echo "not ok $2 documents the options of $name: these differ:" \
			$(comm -3 <(echo "$help") <(echo "$page"))
	fi
}
compare_options "$build/tools/fence_pathd" fence_pathd.8
compare_options "$build/tools/pathd-mpathpersist" pathd-mpathpersist.8
compare_options "$build/tools/pathd-pr-helper" pathd-pr-helper.8
compare_options "$build/tools/pathd-metrics" pathd-metrics.8

unknown=$("$build/pathd/pathd" --no-such-option 2>&1)
if [ $? -eq 2 ] && [[ $unknown == *"'--no-such-option'"* ]]; then
	echo "ok pathd reports an unknown option with exit status 2"
else
	echo "not ok pathd reports an unknown option with exit status 2: $unknown"
fi
