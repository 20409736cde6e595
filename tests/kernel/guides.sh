# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs the code blocks marked "kernel" of the pages in docs/howto/. Source this after lib.sh.
# $guide_names is a sed script that replaces the addresses and interfaces of the page with those of the test.

pages=$PATHD_SOURCE/docs/howto
PATH=$scenario_build/tools:$PATH
declare -A blocks_run=()

block_lines() { # PAGE NUMBER
	awk -v wanted="$2" '/^```/ { inside = $0 == "```sh kernel" && ++count == wanted; next } inside' "$pages/$1.md" |
		sed "${guide_names:-}"
}
# next_block PAGE: runs each line of the page's next block, and collects the output in $work/block.out.
next_block() {
	local number=$((${blocks_run[$1]:-0} + 1)) line
	blocks_run[$1]=$number
	: >"$work/block.out"
	while read -r line <&3; do
		check "$1: $line" run_line "$line"
		cat "$work/check.out" >>"$work/block.out"
	done 3< <(block_lines "$1" "$number")
	cat "$work/block.out" >&2
}
run_line() { # LINE
	timeout 300 bash -c "$1" || { [ $? = 1 ] && [[ $1 == e2fsck* ]]; } # e2fsck exits with 1 after a repair
}
block_shows() { grep -qE -- "$1" "$work/block.out"; } # PATTERN
check_all_blocks_ran() { # PAGE
	equals "$1: every block has run" "${blocks_run[$1]:-0}" "$(grep -cx '```sh kernel' "$pages/$1.md")"
}
