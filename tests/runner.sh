#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# tests/run reports every kind of failure. It runs here in a copy of the tree that has only small scripts.
set -u
tests=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/lib/checks.sh
. "$tests/lib/checks.sh"
needs meson ninja

tree=$work/tree
mkdir -p "$tree"/{tests,tools}
cp -r "$tests"/{run,lib} "$tree/tests/"
printf '%s\n' '#!/bin/sh' "echo \"\$*\" >$work/groups" >"$tree/tools/packages"
chmod +x "$tree/tools/packages"
printf '%s\n' "project('stub', 'c')" "subdir('tests/lib')" >"$tree/meson.build"
printf "option('%s', type : 'boolean')\n" unit-tests scenarios >"$tree/meson_options.txt"

script() { # TIER NAME TEXT
	echo "$1 host 1 $2.sh" >>"$tree/tests/schedule"
	printf '%s\n' 'echo >>"$PATHD_TEST_BUILD/$(basename "$0" .sh).runs"' "$3" >"$tree/tests/$2.sh"
}
# A script that prints TEXT and fails in its first run, and passes in its second.
fails_once() { # NAME TEXT
	script all "$1" "echo 'ok start'; [ \$(wc -l <\"\$PATHD_TEST_BUILD/$1.runs\") = 1 ] || exit 0; $2"
}
script all passes 'echo "ok one"; echo "ok two"'
script quick basic 'echo "ok one"'
script all fails 'echo "ok one"; echo "not ok two: wrong"'
script all exits 'echo "ok one"; exit 3'
script all silent 'true'
script all skips 'echo "skip all: no test kernel"; exit 77'
script all isolated '[ -z "$(ls /run/lock)" ] && [ "$(ls /sys/class/net | grep -c ^eth)" = 0 ] && [ $$ -lt 100 ] && echo "ok alone"'
fails_once flaky 'echo "not ok late: timeout"'
fails_once wrong-data 'echo "not ok read: differs"; echo "fatal: wrong data"'
fails_once sanitizer 'echo "ERROR: AddressSanitizer: heap-use-after-free" >&2; exit 1'
fails_once killed 'kill -SEGV $$'
with_checks='work=$PATHD_TEST_LOGS; . tests/lib/checks.sh; ok start'
script all open-fault "$with_checks; expected_failure 'known bug' 'found .1' equals sum 1 2; [ -z \"\$scenario_failed\" ]"
script all other-fault "$with_checks; expected_failure 'known bug' 'found .1' equals sum 3 2"
script all fixed-fault "$with_checks; expected_failure 'known bug' 'found .1' equals sum 2 2"
script long-broken crashes 'kill -KILL $$'
script long-working lasts 'echo "ok one"'

run() { # ARGUMENT...: prints the exit status and the last line
	env -u PATHD_TEST_BUILD -u PATHD_TEST_LOGS CI="${in_ci:-}" "$tree/tests/run" "$@" >"$work/output" 2>&1
	echo "$? $(tail -n 1 "$work/output")"
}
attempts() { wc -l <"$tree/build-test/$1.runs"; } # NAME

equals "a script that passes" "$(run passes)" "0 2 passed, 0 failed, 0 skipped"
check "its CPU time is reported" grep -E 'ok +passes .* s CPU$' "$work/output"
equals "a test outside the default tier gets further packages" "$(<"$work/groups")" "build demo test test-all"
run basic >/dev/null
equals "a test of the default tier does not" "$(<"$work/groups")" "build demo test"
equals "a failed check, a bad exit status and no output are failures" "$(run fails exits silent)" \
	"1 2 passed, 3 failed, 0 skipped"
equals "a script that fails is repeated once" "$(attempts fails)" 2
equals "a skip passes outside CI" "$(run passes skips)" "0 2 passed, 0 failed, 1 skipped"
equals "a skip fails in CI" "$(in_ci=true run passes skips)" "1 2 passed, 0 failed, 1 skipped"
equals "a script that passes in its second run does not fail the tests" "$(run flaky)" "0 1 passed, 0 failed, 0 skipped"
check "it is listed as flaky" grep -E '^flaky .*: flaky$' "$work/output"
check "the log of its first run is kept" grep '^not ok late' "$tree/build-test/logs/flaky.first/checks"
equals "wrong data, a sanitizer report and a crash are failures" "$(run wrong-data sanitizer killed)" \
	"1 3 passed, 3 failed, 0 skipped"
equals "and are not retried" "$(attempts wrong-data) $(attempts sanitizer) $(attempts killed)" "1 1 1"
equals "an expected failure does not fail the tests" "$(in_ci=true run open-fault)" "0 1 passed, 0 failed, 0 skipped"
equals "it is listed above the last line" "$(tail -n 2 "$work/output" | head -n 1)" \
	"expected failure: open-fault: sum: found '1', expected '2' (known bug)"
equals "an expected failure with another reason is a failure" "$(run other-fault)" "1 1 passed, 1 failed, 0 skipped"
equals "an expected failure that passes is a failure" "$(run fixed-fault)" "1 1 passed, 1 failed, 0 skipped"
equals "and is not retried" "$(attempts fixed-fault)" 1
equals "a part of the long tier that crashes is a failure" "$(run --long broken)" "1 0 passed, 1 failed, 0 skipped"

selected_on_day() { # DAY ARGUMENT...
	mkdir -p "$work/clock"
	printf '#!/bin/sh\necho %d\n' $(($1 * 86400)) >"$work/clock/date"
	chmod +x "$work/clock/date"
	PATH=$work/clock:$PATH "$tree/tests/run" --list "${@:2}" | xargs
}
equals "--all selects the same tests on every day" "$(selected_on_day 0 --all)" "$(selected_on_day 1 --all)"
equals "--daily selects another part of the long tier on each day" \
	"$(selected_on_day 0 --daily), $(selected_on_day 1 --daily)" "long/broken/crashes, long/working/lasts"

# ---- the selection of CI ----

in_shard() { "$tests/run" --list --ci "$1" | sort; } # N: of the real schedule
times_selected() { for shard in 1 2 3 4 5; do in_shard $shard; done | sort | uniq -c | awk '{ print $2, $1 }'; }
default_and_linters() { { "$tests/run" --list; echo lint/new-files; } | sort; }
equals "the five selections have the default tier and the linters five times, and each other regular test once" \
	"$(diff <(times_selected) <("$tests/run" --list --all | sort |
		awk 'NR == FNR { always[$1]; next } { print $1, $1 in always ? 5 : 1 }' <(default_and_linters) -))" ""
equals "one selection has all tests of the package, LTO and TSan builds" \
	"$(awk -f "$tests/lib/schedule.awk" "$tests/schedule" | awk '$2 == "all" && /@(package|lto|tsan)/ { print $1 }' | sort |
		comm -23 - <(in_shard 1))" ""
refused "two tiers are an error" "cannot follow --all" 2 "$tests/run" --list --all --ci
refused "there is no sixth selection" "from 1 to 5" 2 "$tests/run" --list --ci 6
commit() { git -C "$tree" -c user.name=test -c user.email=test@pathd.invalid -c commit.gpgsign=false commit -q "$@"; }
# shellcheck disable=SC2046 # a Git hook sets variables that name the real repository
unset $(git rev-parse --local-env-vars)
git -C "$tree" init -q
for round in {1..40}; do
	echo "$round" >"$tree/file" && git -C "$tree" add file && commit -m change
	"$tree/tests/run" --list --ci | xargs
done >"$work/selections"
equals "different trees get all five selections" "$(sort -u "$work/selections" | wc -l)" 5
commit --amend -m "another message"
equals "another commit of the same tree gets the same one" "$("$tree/tests/run" --list --ci | xargs)" "$(tail -n 1 "$work/selections")"

# ---- the selection by source file ----

mkdir -p "$tree"/{,tests/unit/}pathd/{maps/{luns,paths},store}
touch "$tree"/pathd/{maps/luns/scan.c,store/store.c} "$tree"/tests/unit/pathd/maps/{test-maps.c,luns/test-luns.c,paths/test-path.c}
equals "a source file selects the unit tests of its directory and of those above it" \
	"$("$tree/tests/run" --list "$tree/pathd/maps/luns/scan.c" | xargs)" "unit/test-luns unit/test-maps"
equals "a source directory also selects those of its subdirectories" \
	"$("$tree/tests/run" --list pathd/maps | xargs)" "unit/test-luns unit/test-maps unit/test-path"
equals "a unit test selects itself" "$("$tree/tests/run" --list "$tree/tests/unit/pathd/maps/luns/test-luns.c")" unit/test-luns
refused "a source file without unit tests is an error" "has no test" 2 "$tree/tests/run" "$tree/pathd/store/store.c"

[ "$(id -u)" != 0 ] || equals "a script has its own namespaces" "$(run isolated)" "0 1 passed, 0 failed, 0 skipped"
echo 'error(' >>"$tree/meson.build"
equals "a build that fails is a failure" "$(run passes)" "1 0 passed, 1 failed, 0 skipped"
