#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Lints the files that are newer than release 0.5.0 (see list-files). tests/run installs a linter only if its language
# has such a file. Suppress a false finding with the linter's directive, and give the reason there.
set -u
cd "$(dirname "$0")/../.." || exit 1
build=${PATHD_TEST_BUILD:-$PWD/build-test}
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
. tests/lib/checks.sh
. tests/lint/lib.sh

run_clang_tidy() { # FILE…
	# Only the release build has generated all headers of the product, and only the other one has the unit tests.
	jq -s 'add | unique_by(.file)' "$build"/{release,dev}/compile_commands.json >"$work/compile_commands.json" &&
		printf '%s\n' "$@" | xargs -d '\n' -n 1 -P "$(nproc)" \
			clang-tidy-22 --quiet --config-file=tests/lint/clang-tidy.yaml -p "$work"
}

# tsc also reports on the older files that a new one imports, so keep only the other errors.
run_tsc() { # FILE…
	local status=0
	"$build/eslint/node_modules/.bin/tsc" --allowJs --checkJs --strict --noEmit --target esnext --module esnext \
		--pretty false tests/lint/javascript/cockpit.d.ts "$@" >"$work/tsc.out" 2>&1 || status=$?
	[ $status = 0 ] || grep -q 'error TS' "$work/tsc.out" || { cat "$work/tsc.out"; return 1; }
	tests/lint/list-files javascript | grep -vxFf <(printf '%s\n' "$@") | sed 's/$/(/' >"$work/older"
	! grep 'error TS' "$work/tsc.out" | grep -vFf "$work/older"
}

for language in c shell python javascript; do
	tests/lint/list-files $language --new >"$work/files" ||
		{ echo "skip new-files: the Git history; in a shallow clone, run git fetch --unshallow"; exit 77; }
	mapfile -t files <"$work/files"
	[ ${#files[@]} -gt 0 ] || continue
	case $language in
	c) finds_nothing "clang-tidy finds nothing" run_clang_tidy "${files[@]}" ;;
	shell) finds_nothing "shellcheck finds nothing" run_shellcheck "${files[@]}" ;;
	python) finds_nothing "pyflakes finds nothing" pyflakes3 "${files[@]}" ;;
	javascript)
		finds_nothing "ESLint finds nothing" "$build/eslint/node_modules/.bin/eslint" --max-warnings 0 \
			--config "$build/eslint/eslint.config.js" "${files[@]}"
		mapfile -t files < <(grep ^tools/ "$work/files")
		[ ${#files[@]} = 0 ] || finds_nothing "tsc finds nothing" run_tsc "${files[@]}"
		;;
	esac
done
