#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that the help, the man page and the completion of pathctl list the same subcommands and options.
# Usage: pathctl.sh BUILD
set -u
build=$1
source=${PATHD_SOURCE:-$(cd "$(dirname "$0")/../.." && pwd)}
pathctl=$build/tools/pathctl
PATH=$build/tools:$PATH
page=$(tr -d '\\' <"$source/docs/man/pathctl.1" | sed -E 's/^\.[A-Z]+ //; s/"//g')
list=$("$pathctl" help --list)
nobody=$(mktemp -d)
trap 'rm -rf "$nobody"' EXIT
export PATHD_SOCKET=$nobody/pathd.sock

compare() { # NAME WHAT-IS-MISSING
	if [ -z "$2" ]; then
		echo "ok $1"
	else
		echo "not ok $1: missing: $(echo $2)"
	fi
}
status_is() { # NAME STATUS PATTERN COMMAND…
	local name=$1 expected=$2 pattern=$3 output status
	shift 3
	output=$("$@" 2>&1 </dev/null)
	status=$?
	if [ $status -ne "$expected" ]; then
		echo "not ok $name: exit status $status, not $expected: $(echo "$output" | head -1)"
	elif ! grep -qE -- "$pattern" <<<"$output"; then
		echo "not ok $name: it does not say $pattern: $(echo "$output" | head -1)"
	else
		echo "ok $name"
	fi
}

# ---- help ----

[ "$(wc -l <<<"$list")" -gt 30 ] || echo "not ok help --list: it has $(wc -l <<<"$list") lines only"
missing=''
while read -r noun verb options; do
	[ "$verb" != - ] || verb=''
	help=$("$pathctl" $noun $verb --help) || missing+=" '$noun $verb --help fails'"
	[ "$help" = "$("$pathctl" help $noun $verb)" ] || missing+=" 'help $noun $verb differs'"
	"$pathctl" help | grep -qE "^  $noun${verb:+ $verb}( |$)" || missing+=" 'help: $noun $verb'"
	for option in $options; do
		grep -qE -- "^  ${option%=}( |$)" <<<"$help" || missing+=" '$noun $verb: $option'"
	done
done <<<"$list"
compare "the help has every verb and option" "$missing"

# ---- man page ----

missing=''
while read -r noun verb options; do
	[ "$verb" != - ] || verb=''
	entry=$(grep -E -- "pathctl $noun${verb:+ $verb}( |$)" <<<"$page")
	[ -n "$entry" ] || missing+=" '$noun $verb'"
	for option in $options; do
		grep -qE -- "${option%=}([^a-z0-9-]|$)" <<<"$page" || missing+=" '$noun $verb: $option'"
	done
done <<<"$list"
compare "the man page has every verb and option" "$missing"

missing=''
for option in $(grep -oE -- '--[a-z][a-z0-9-]*' <<<"$page" | sort -u); do
	case $option in
	--version | --list) continue ;;
	esac
	grep -qE -- " $option(=| |$)" <<<"$list" || missing+=" $option"
done
for verb in $(grep -oE '^(\.[A-Z]+ )?pathctl [a-z]+ [a-z-]+' <<<"$page" | sed -E 's/.*pathctl //; s/ /+/' | sort -u); do
	case $verb in help+*) continue ;; esac
	grep -qE "^(${verb/+/ }|${verb%%+*} -) " <<<"$list" || missing+=" '${verb/+/ }'"
done
compare "the man page has nothing else" "$missing"

# ---- completion ----

complete_words() { # WORD…: print the completion candidates
	COMP_WORDS=(pathctl "$@")
	COMP_CWORD=$#
	COMPREPLY=()
	_pathctl
	printf '%s\n' "${COMPREPLY[@]}" | sort
}
# shellcheck source=packaging/completion/pathctl
. "$source/packaging/completion/pathctl"
compare "nouns are completed" \
	"$(comm -3 <(complete_words '') <({ cut -d' ' -f1 <<<"$list"; echo help; } | sort -u))"
missing=''
while read -r noun verb options; do
	if [ "$verb" != - ]; then
		complete_words "$noun" '' | grep -qx -- "$verb" || missing+=" '$noun $verb'"
		words=("$noun" "$verb")
	else
		words=("$noun")
	fi
	for option in $options; do
		complete_words "${words[@]}" -- | grep -qx -- "${option%=}" || missing+=" '${words[*]} ${option%=}'"
	done
done <<<"$list"
compare "verbs and options are completed" "$missing"
compare "columns are completed" \
	"$(comm -3 <(complete_words policy list -o '') <(printf '%s\n' alias number policy))"
compare "the next column is completed" \
	"$(comm -3 <(complete_words policy list --output alias,) <(printf '%s\n' alias,{alias,number,policy}))"
compare "values are completed" \
	"$(comm -3 <(complete_words map set data --failback '') <(printf '%s\n' immediate manual))"

# ---- exit statuses ----

mkdir -p "$nobody/proc/sys/kernel"
echo lab >"$nobody/proc/sys/kernel/osrelease"

status_is "no daemon: 3" 3 "hint: .*systemctl start pathd" "$pathctl" status
status_is "no daemon says nothing about reservations: 5" 5 "hint: .*systemctl start pathd" "$pathctl" pr status
status_is "a change of no map: 2" 2 "--all" "$pathctl" pr leave
status_is "a map and all maps: 2" 2 "--all" "$pathctl" pr leave data --all
status_is "a node id out of range: 2" 2 "65535" "$pathctl" pr fence 65536 --all
status_is "a key that is none: 2" 2 "16 hex" "$pathctl" pr preempt 0 data
status_is "a short cluster id: 2" 2 "12 hex" "$pathctl" node cluster-id aabb
status_is "doctor without a daemon: 1" 1 "^problem: daemon: .*systemctl start pathd" \
	"$pathctl" doctor
if [ "$(id -u)" = 0 ]; then
	sent=$("$pathctl" doctor --json | jq -c '.findings[] | select(.what == "device-mapper" and (.remedy // "" | test("root")))' 2>&1)
	[ -z "$sent" ] && echo "ok doctor does not send root to root" || echo "not ok doctor does not send root to root: $sent"
fi
status_is "doctor of another machine" 1 "^ok: kernel: Linux lab$" "$pathctl" doctor --root "$nobody"
status_is "a report of a fault without a daemon" 0 "^problem: daemon: .*$nobody/no" \
	"$pathctl" support --socket "$nobody/no"
status_is "no noun: 2" 2 "Usage" "$pathctl"
status_is "an unknown noun: 2" 2 "^pathctl: .*'maps'" "$pathctl" maps
status_is "an unknown verb names the verbs: 2" 2 "hint: .*show.*rename" "$pathctl" map frobnicate
status_is "an unknown option: 2" 2 "^pathctl: .*--frobnicate" "$pathctl" status --frobnicate
status_is "a missing word: 2" 2 "^pathctl: .*TARGET" "$pathctl" login
status_is "a word too many: 2" 2 "^pathctl: .*more" "$pathctl" status more
status_is "a missing value: 2" 2 "^pathctl: .*--portal" "$pathctl" login iqn.a --portal
status_is "an option twice: 2" 2 "^pathctl: .*--timeout" "$pathctl" status --timeout 1 --timeout 2
status_is "a flag with a value: 2" 2 "^pathctl: .*--json" "$pathctl" status --json=yes
status_is "a column that there is not names the columns: 2" 2 "hint: .*map, device, state, " \
	"$pathctl" map list -o map,wwid
status_is "no column: 2" 2 "^pathctl: .*--output" "$pathctl" map list --output=
status_is "a number out of range names the range: 2" 2 "0.* 3600" \
	"$pathctl" login iqn.a --time2wait 3601
status_is "a wrong digest names the digests: 2" 2 "none, prefer-none, prefer-crc32c, crc32c" \
	"$pathctl" login iqn.a --header-digest md5
status_is "a user without a secret: 2" 2 "^pathctl: .*secret-file" "$pathctl" login iqn.a --user joe
status_is "logout of nothing: 2" 2 "--all" "$pathctl" logout
status_is "an empty secret: 1" 1 "standard input: empty" "$pathctl" chap set --secret-file -
printf 'twelve bytes' >"$nobody/secret"
chmod 644 "$nobody/secret"
status_is "a secret for everybody: 1" 1 "$nobody/secret" \
	"$pathctl" chap set --secret-file "$nobody/secret"
chmod 640 "$nobody/secret"
status_is "a secret for owner and group: as far as the daemon" 3 "systemctl start pathd" \
	"$pathctl" chap set --secret-file "$nobody/secret"
status_is "a socket path that is too long: 1" 1 "." \
	"$pathctl" status --socket "$(printf 'x%.0s' $(seq 200))"
status_is "version: 0" 0 "^pathctl [0-9]" "$pathctl" --version
status_is "options before the noun: 3" 3 "/tmp/nowhere" "$pathctl" --socket /tmp/nowhere status
if [ -w /dev/full ]; then
	if "$pathctl" help >/dev/full 2>/dev/null; then
		echo "not ok a full disk is a failure: exit status 0"
	else
		echo "ok a full disk is a failure"
	fi
fi
