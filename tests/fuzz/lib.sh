# SPDX-License-Identifier: LGPL-2.1-or-later
# Functions shared by the scripts that run the fuzzers.
set -u
fuzz_source=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/lib/checks.sh
. "$fuzz_source/../lib/checks.sh"

fuzzer_names() { basename -a -s .c "$fuzz_source"/fuzz-*.c | sed 's/^fuzz-//'; }
is_simulation() { [ "$1" = daemon ] || [ "$1" = engine ]; } # NAME

# run_fuzzer BUILD NAME ARGUMENT...: one check. The input that fails is kept with the test's logs.
run_fuzzer() {
	local program=$1/tests/fuzz/fuzz-$2 kept=${PATHD_TEST_LOGS:-${TMPDIR:-/tmp}}/fuzz-$2.input
	if "$program" -seed="${PATHD_TEST_SEED:-1}" -exact_artifact_path="$work/input" "${@:3}" >"$work/output" 2>&1; then
		ok "fuzz-$2"
		return
	fi
	cp "$work/input" "$kept"
	tail -n 40 "$work/output" >&2
	not_ok "fuzz-$2" "reproduce it with: $program $kept"
	fatal "fuzz-$2 failed"
}
