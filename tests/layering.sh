#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that the core libraries perform no I/O and that includes follow the layering.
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
	symbols=$(nm --undefined-only "$file" 2>/dev/null | awk '$1 == "U" {print $2}' | sed 's/@.*//' | sort -u)
	[ -n "$symbols" ] || symbols="nm read no symbols of $file"
	result "$archive is pure" "$(echo "$symbols" | grep -Ex "$world|nm read.*")"
done

# Check that a directory's quoted includes name only its own files or match ALLOWED-REGEX.
check_includes() { # DIRECTORY ALLOWED-REGEX
	local findings
	findings=$(grep -rnE '^#include "' "$source/$1" --include='*.[ch]' 2>/dev/null |
		grep -vE "#include \"($2)" | grep -vE "#include \"[a-z0-9-]+\.h\"" || true)
	result "includes of $1 point the right way" "$findings"
}
check_includes include/base 'base/'
check_includes include/pathd 'base/|pathd/'
check_includes initiator 'base/|pathd/|initiator/'
check_includes dsm 'base/|pathd/|dsm/'
check_includes policies 'base/|pathd/|policies/'
check_includes tools 'base/|pathd/'

for directory in include/base include/pathd initiator dsm policies tools; do
	[ -d "$source/$directory" ] || continue
	findings=$(grep -rnE '^#include "pathd/(manager|kernel|engine|control|state)/' "$source/$directory" --include='*.[ch]')
	result "$directory does not look into the daemon" "$findings"
done

findings=$(grep -rnE '#include "([a-z/]*/)?sessions/' "$source/pathd/maps")
result "maps include nothing of sessions" "$findings"
called=$(find "$build/pathd/maps" -name '*.o' -exec nm --undefined-only {} + 2>/dev/null | awk '$1 == "U" {print $2}' | sort -u)
[ -n "$called" ] || called=nm_read_no_symbols
findings=$( (echo nm_read_no_symbols; find "$build/pathd/sessions" -name '*.o' -exec nm --extern-only --defined-only {} + 2>/dev/null |
	awk 'NF == 3 {print $3}') | sort -u | comm -12 - <(echo "$called"))
result "maps call nothing of sessions" "$findings"

# maps/ must not reach sessions/ indirectly either. Follow the calls from file to file through manager/.
findings=$(find "$build"/pathd/{maps,manager,sessions} -path '*.a.p/*' -name '*.o' -exec nm --extern-only -A {} + 2>/dev/null | awk '
	{ file = $1; sub(/:.*/, "", file) }
	$(NF - 1) == "U" { caller[++calls] = file; called[calls] = $NF; next }
	{ home[$NF] = file }
	file ~ /libmaps/ { reached[file] }
	END {
		if (calls == 0) print "nm read no symbols"
		for (more = 1; more; ) {
			more = 0
			for (i = 1; i <= calls; i++) {
				if (!(caller[i] in reached) || !(called[i] in home) || home[called[i]] in reached) continue
				if (home[called[i]] ~ /libsessions/) print caller[i], called[i]
				else { reached[home[called[i]]]; more = 1 }
			}
		}
	}' | sed 's,.*/,,' | sort -u)
result "maps call nothing that calls sessions" "$findings"

# Find duplicate function names: the linker silently uses the first definition.
symbols=$(find "$build/pathd" -name 'lib*.a' -exec nm --extern-only --defined-only {} + 2>/dev/null |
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
