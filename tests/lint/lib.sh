# SPDX-License-Identifier: LGPL-2.1-or-later
# Functions shared by the linters' scripts. They run in the top directory of the source tree.

# finds_nothing NAME COMMAND…: the linter must succeed. The log gets all of its output.
finds_nothing() {
	local output
	if output=$("${@:2}" 2>&1); then
		ok "$1"
	else
		echo "$output" >&2
		not_ok "$1" "$(grep -m 5 . <<<"$output" | paste -sd ' ')"
	fi
}

# Files without a "#!" line are sourced by bash.
run_shellcheck() { # FILE…
	local file line programs=() libraries=() status=0
	for file; do
		read -r line <"$file"
		if [[ $line == '#!'* ]]; then programs+=("$file"); else libraries+=("$file"); fi
	done
	[ ${#programs[@]} = 0 ] || shellcheck --format=gcc "${programs[@]}" || status=1
	[ ${#libraries[@]} = 0 ] || shellcheck --format=gcc --shell=bash "${libraries[@]}" || status=1
	return $status
}
