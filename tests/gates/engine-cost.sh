#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Measures the cost of a 4 KiB read in the engine, in figures that do not depend on system load: instructions,
# system calls and allocations. Each is the difference between a long and a short run.
set -u
build=${1:?"usage: engine-cost.sh BUILD"}
cd "$(dirname "$0")/../.." || exit 1
load=$build/tests/bench/engine-load
for tool in valgrind strace; do
	command -v $tool >/dev/null || { echo "skip all: no $tool"; exit 77; }
done
. tests/targets/targets.sh "$build"

short=10000
long=30000
limit_instructions=1280
limit_calls=0.3
failures=0
verdict() { # NAME VALUE LIMIT
	if awk -v value="$2" -v limit="$3" 'BEGIN { exit !(value <= limit) }'; then
		echo "ok $1: $2, limit $3"
	else
		echo "not ok $1: $2, limit $3"
		failures=$((failures + 1))
	fi
}
each() { # LONG SHORT
	awk -v a="$1" -v b="$2" -v n=$((long - short)) 'BEGIN { printf "%.2f", (a - b) / n }'
}
run() { # DEPTH COUNT WRAPPER…
	local depth=$1 count=$2
	shift 2
	"$@" "$load" --portal "127.0.0.1:${null_ports[0]}" --target iqn.2026-01.org.example:null \
		--depth "$depth" --count "$count"
}

instructions_of() { # DEPTH COUNT
	run "$1" "$2" valgrind --tool=callgrind --callgrind-out-file=/dev/null 2>&1 |
		sed -n 's/.*Collected : //p'
}
calls_of() {
	run "$1" "$2" strace -f -c -o "$work/calls" >/dev/null 2>&1
	awk '$NF == "total" { print $(NF - 1) ~ /^[0-9]+$/ && NF == 5 ? $3 : $4 }' "$work/calls"
}
allocations_of() {
	run "$1" "$2" valgrind --tool=memcheck 2>&1 |
		sed -n 's/.*total heap usage: \([0-9,]*\) allocs.*/\1/p' | tr -d ,
}
difference() { # WHAT DEPTH
	each "$("$1" "$2" $long)" "$("$1" "$2" $short)"
}

# Use the best of several runs: on a busy host the target responds in smaller batches, which cost more.
best_instructions() { # DEPTH
	local best=99999 value
	for _ in 1 2 3 4 5 6; do
		value=$(difference instructions_of "$1")
		best=$(awk -v a="$best" -v b="$value" 'BEGIN { print a < b ? a : b }')
		awk -v value="$best" -v limit=$limit_instructions 'BEGIN { exit !(value <= limit) }' && break
	done
	echo "$best"
}

targets_begin
start_null --size 1G || exit 1
at_32=$(best_instructions 32)
at_128=$(best_instructions 128)
verdict "instructions per 4 KiB read at depth 32" "$at_32" $limit_instructions
verdict "ratio of instructions at depth 128 to depth 32" \
	"$(awk -v a="$at_128" -v b="$at_32" 'BEGIN { printf "%.2f", a / b }')" 1.1
verdict "system calls per 4 KiB read at depth 32" "$(difference calls_of 32)" $limit_calls
verdict "allocations per 4 KiB read at depth 32" "$(difference allocations_of 32)" 0
[ $failures -eq 0 ]
