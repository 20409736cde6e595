#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that the core libraries perform no I/O and that includes and calls follow the rules in tests/layers.
# Usage: layering.sh SOURCE BUILD
set -u
source=$1
build=$2
failed=0

result() { # NAME FINDINGS
	if [ -z "$2" ]; then
		echo "ok $1"
	else
		echo "not ok $1: $(echo "$2" | head -5 | tr '\n' ' ')"
		failed=1
	fi
}

world='socket|connect|accept4?|bind|listen|open(64|at)?|close|read(v|link)?|write(v)?|send(to|msg|mmsg)?|recv(from|msg|mmsg)?|'
world+='poll|ppoll|epoll_.*|select|ioctl|fcntl(64)?|clock_gettime|gettimeofday|time|nanosleep|usleep|sleep|'
world+='pthread_.*|fork|execv.*|system|getrandom|rand|random|RAND_bytes|printf|puts|fprintf|vfprintf|syslog|sd_journal_.*|getenv|exit|abort'
for archive in initiator dsm policies; do
	file=$build/$archive/lib$archive.a
	if [ ! -f "$file" ]; then
		result "$archive is pure" "$file is missing"
		continue
	fi
	symbols=$(nm --undefined-only "$file" 2>/dev/null | awk '$1 == "U" {print $2}' |
		sed -E 's/@.*//; s/^__(.*)_(chk|2)$/\1/' | sort -u) # _FORTIFY_SOURCE renames functions
	[ -n "$symbols" ] || symbols="nm read no symbols of $file"
	result "$archive is pure" "$(echo "$symbols" | grep -Ex "$world|nm read.*")"
done

python3 "$source/tests/lib/layers.py" "$source" "$build" || failed=1

# Find duplicate function names: the linker silently uses the first definition. allocator.c relies on that.
symbols=$(find "$build/pathd" -name 'lib*.a' ! -name liballocator.a -exec nm --extern-only --defined-only {} + 2>/dev/null |
	awk '$2 ~ /^[TDBR]$/ && $3 !~ /^__/ {print $3}')
[ -n "$symbols" ] || symbols=$(printf 'nm_read_no_symbols\n%.0s' 1 2)
result "one meaning for each name in the daemon" "$(echo "$symbols" | sort | uniq -d)"
borrowed=$(ldd "$build/pathd/pathd" | awk '$2 == "=>" && $3 ~ /^\// {print $3}' |
	xargs -r nm --dynamic --defined-only 2>/dev/null | awk 'NF == 3 && $2 ~ /^[TDBRWVi]$/ {sub(/@.*/, "", $3); print $3}')
[ -n "$borrowed" ] || borrowed=$symbols
result "no name of the daemon is also one of a library that it uses" \
	"$(comm -12 <(sort -u <<<"$symbols") <(sort -u <<<"$borrowed"))"

findings=$(git -C "$source" ls-files '*.c' '*.h' '*.sh' 'meson.build' '*/meson.build' 2>/dev/null |
	while read -r file; do
		head -3 "$source/$file" 2>/dev/null | grep -q 'SPDX-License-Identifier: LGPL-2.1-or-later' || echo "$file"
	done)
result "every source file names its licence" "$findings"
exit $failed
