#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Verifies docs/howto/windows.md. Each table row has a test in microsoft/*.rows, unless its second cell starts
# with "None.". The test is listed under the row's first words (up to a comma or colon). It is either shell code
# that runs the row as written against a fresh daemon (see microsoft/helpers.bash), or lines "see FILE CHECK"
# that refer to checks in other tests. A test of a detail that the page omits has a line "steps CELL" instead of
# a row.
# Private network and mount namespaces (/run) provide the addresses that the page uses.
# Usage: microsoft.sh BUILD [PATTERN | NUMBER]
# PATTERN selects the matching rows; NUMBER selects that many rows at random.
set -u
if [ -z "${own_machine:-}" ]; then
	exec env own_machine=yes unshare --net --mount bash "$0" "$@"
fi
mount -t tmpfs tmpfs /run || exit 1
here=$(cd "$(dirname "$0")" && pwd)
build=$(readlink -e "$1")
. "$here/../scenarios/lib.sh" "$build"
. "$here/microsoft/helpers.bash"
needs tgtd tgtadm isnsd isnsadm jq qemu-io python3 ip
page=$here/../../docs/howto/windows.md
choice=${2:-.}

# ---- the page and its tests ----

declare -A cells=() scripts=() others=()
keys=() twice=()

add_row() { # KEY CELL
	[ -z "${cells[$1]:-}" ] || twice+=("$1")
	keys+=("$1")
	cells[$1]=$2
}
read_page() {
	local there cell key
	while IFS='|' read -r _ there cell _; do
		key=${there//\`/}
		key=${key%%[,:] *} key=${key# } key=${key% }
		add_row "$key" "${cell# }"
	done < <(grep '^|' "$page" | grep -vE '^\| (Windows|---) \|')
}
read_tests() {
	local line key
	while IFS= read -r line; do
		case $line in
		'' | '#'*) ;;
		$'\tsee '*) others[$key]+=${line#*see }$'\n' ;;
		$'\tsteps '*) add_row "$key" "${line#*steps }" ;;
		$'\t'*) scripts[$key]+=$line$'\n' ;;
		*) key=$line ;;
		esac
	done < <(cat "$here"/microsoft/*.rows)
}

# Each of these functions prints the errors that it finds.
rows_without_test() {
	local key
	for key in "${keys[@]}"; do
		case ${scripts[$key]:+tested}${others[$key]:+tested}:${cells[$key]} in
		tested*:None.*) echo "$key;" ;;
		tested* | :None.*) ;;
		*) echo "$key;" ;;
		esac
	done
}
tests_without_row() {
	local key
	for key in "${!scripts[@]}" "${!others[@]}"; do
		[ -n "${cells[$key]:-}" ] || echo "$key;"
	done
}
checks_that_are_gone() { # a check is a quoted name or a unit test function
	local file name
	printf %s "${others[@]}" | while read -r file name; do
		grep -qF -e "\"$name\"" -e "void $name(" "$here/../$file" || echo "$file: $name;"
	done
}
unknown() { # event|cause TABLE
	local name
	grep -oP "\\b$1 \`\\K[^\`]*" "$page" | sort -u | while read -r name; do
		grep -qE "^\s*\{ (EVENT|CAUSE)_.*, \"$name\"," "$here/../../pathd/$2" || echo "$name"
	done
}
wrong_settings() {
	grep '^|' "$page" | grep -oP '`\K\[[^`]*\] [^`]*' | sed "s/TARGET/$iqn/; s/] /]\n/" >"$work/all.conf"
	# shellcheck disable=SC2069 # prints only the errors
	"$build/pathd/pathd" --config "$work/all.conf" --check-config 2>&1 >/dev/null || echo refused
}
# shellcheck disable=SC2059 # the argument is a format
not_once() { diff <(printf "$1\n" $(seq "$2") | sort) <(sort) | grep '^[<>]'; } # FORMAT LAST <FOUND

read_page
read_tests
equals "all rows have unique keys" "${twice[*]}" ""
equals "exactly the supported rows have tests" "$(rows_without_test | xargs -d '\n')" ""
equals "each test matches a row" "$(tests_without_row | xargs -d '\n')" ""
equals "all referenced checks exist" "$(checks_that_are_gone | xargs -d '\n')" ""
equals "all referenced events exist" "$(unknown event core/event-table.c | xargs)" ""
equals "all referenced causes exist" "$(unknown cause core/cause-table.c | xargs)" ""
equals "pathd accepts every setting on the page" "$(wrong_settings | xargs -d '\n')" ""
equals "each iScsiPrt event is listed exactly once" "$(grep -oP '^\| iScsiPrt \K[^:]*' "$page" | grep -oE '[0-9]+' | not_once %d 42 | xargs)" ""

# ---- the rows ----

chosen() {
	if [[ $choice =~ ^[0-9]+$ ]]; then
		printf '%s\n' "${!scripts[@]}" | sort |
			awk -v seed="${PATHD_TEST_SEED:-1}" 'BEGIN { srand(seed) } { print rand() "\t" $0 }' |
			sort -g | head -n "$choice" | cut -f2-
	else
		printf '%s\n' "${keys[@]}" | grep -E -- "$choice"
	fi
}
run_row() { # KEY
	begin_row "${cells[$1]}"
	if ! eval "${scripts[$1]}" >"$work/row.out" 2>&1; then
		not_ok "$1" "$(tail -n 8 "$work/row.out" | tr -s '\n ' ' ' | tail -c 600)"
	elif [ ${#steps[@]} -gt 0 ] || [ -n "$misread" ]; then
		not_ok "$1" "the test does not match the page: $misread${steps[*]}"
	else
		ok "$1"
	fi
	end_row
}

start_storage || { not_ok "the targets start" "$(tail -qn 1 "$work"/*.log | xargs)"; exit 1; }
while IFS= read -r key <&3; do
	[ -z "${scripts[$key]:-}" ] || run_row "$key"
done 3< <(chosen)
