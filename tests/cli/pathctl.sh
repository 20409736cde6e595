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
unprivileged_dir=$(mktemp -d)
trap 'rm -rf "$unprivileged_dir"' EXIT
export PATHD_SOCKET=$unprivileged_dir/pathd.sock

compare() { # NAME WHAT-IS-MISSING
	if [ -z "$2" ]; then
		echo "ok $1"
	else
		# shellcheck disable=SC2116 # joins the lines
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
		echo "not ok $name: output does not match $pattern: $(echo "$output" | head -1)"
	else
		echo "ok $name"
	fi
}

# ---- help ----

[ "$(wc -l <<<"$list")" -gt 30 ] || echo "not ok help --list: only $(wc -l <<<"$list") lines"
missing=''
while read -r noun verb options; do
	[ "$verb" != - ] || verb=''
	help=$("$pathctl" $noun $verb --help) || missing+=" '$noun $verb --help fails'"
	[ "$help" = "$("$pathctl" help $noun $verb)" ] || missing+=" 'help $noun $verb differs'"
	"$pathctl" help --all | grep -qE "^  $noun${verb:+ $verb}( |$)" || missing+=" 'help: $noun $verb'"
	for option in $options; do
		grep -qE -- "^  ${option%=}( |$)" <<<"$help" || missing+=" '$noun $verb: $option'"
	done
done <<<"$list"
compare "the help lists every subcommand and option" "$missing"
order=$("$pathctl" help login | grep -oE '^(Options:|Tuning|  --(no-auth|scan|max-burst))' | xargs)
compare "the help lists the tuning options after the others" "$(grep -vx 'Options: --scan --no-auth Tuning --max-burst' <<<"$order" | sed 's/^/order: /')"

overview=$("$pathctl" help)
compare "the overview fits in 24 lines" "$(sed -n '25,$p' <<<"$overview")"
compare "the overview and the full list fit in 80 columns" "$({ echo "$overview"; "$pathctl" help --all; } | grep -E '^.{81}')"
compare "the help of every subcommand fits in 80 columns" \
	"$(while read -r noun verb _; do "$pathctl" help "$noun" ${verb#-}; done <<<"$list" | grep -E '^.{81}')"
missing=''
for noun in $(cut -d' ' -f1 <<<"$list" | sort -u); do
	sed -n '/^All commands/,/^$/p' <<<"$overview" | grep -qE " $noun(,|$)" || missing+=" $noun"
done
compare "the overview names every command" "$missing"
missing=''
while read -r noun verb _; do
	grep -qE "^$noun (${verb:--}|-) " <<<"$list" || missing+=" '$noun $verb'"
done < <(sed -n '/^Common commands/,/^$/s/^  \([a-z]\+\( [a-z]\+\)\?\).*/\1/p' <<<"$overview")
compare "the common commands in the overview exist" "$missing"

status_is "a mistyped command gets a suggestion" 2 "did you mean 'status'" "$pathctl" stauts
status_is "an abbreviated command gets a suggestion" 2 "did you mean 'persistent'" "$pathctl" pers list
status_is "a mistyped subcommand gets a suggestion" 2 "did you mean 'map show'" "$pathctl" map shwo
status_is "a mistyped help topic gets a suggestion" 2 "did you mean 'session'" "$pathctl" help sessions
status_is "an unrelated word gets no suggestion" 2 "^pathctl: unknown command 'xyz'$" "$pathctl" xyz
status_is "import --revert rejects --dry-run" 2 "revert.*--dry-run" "$pathctl" import --revert --dry-run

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
compare "the man page lists every subcommand and option" "$missing"

missing=''
for option in $(grep -oE -- '--[a-z][a-z0-9-]*' <<<"$page" | sort -u); do
	case $option in
	--version | --list | --complete) continue ;;
	esac
	grep -qE -- " $option(=| |$)" <<<"$list" || missing+=" $option"
done
for verb in $(grep -oE '^(\.[A-Z]+ )?pathctl [a-z]+ [a-z-]+' <<<"$page" | sed -E 's/.*pathctl //; s/ /+/' | sort -u); do
	case $verb in help+*) continue ;; esac
	grep -qE "^(${verb/+/ }|${verb%%+*} -) " <<<"$list" || missing+=" '${verb/+/ }'"
done
compare "the man page lists no unknown subcommand or option" "$missing"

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
compare "commands are completed" \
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
compare "subcommands and options are completed" "$missing"
compare "columns are completed" \
	"$(comm -3 <(complete_words policy list -o '') <(printf '%s\n' alias description number policy))"
compare "the next column is completed" \
	"$(comm -3 <(complete_words policy list --output alias,) <(printf '%s\n' alias,{alias,description,number,policy}))"
compare "values are completed" \
	"$(comm -3 <(complete_words map set data --failback '') <(printf '%s\n' immediate manual))"

# ---- exit statuses ----

mkdir -p "$unprivileged_dir/proc/sys/kernel"
echo lab >"$unprivileged_dir/proc/sys/kernel/osrelease"

status_is "status without a daemon: exit status 3" 3 "hint: .*systemctl start pathd" "$pathctl" status
status_is "pr status without a daemon: exit status 5" 5 "hint: .*systemctl start pathd" "$pathctl" pr status
status_is "pr leave without a map: exit status 2" 2 "--all" "$pathctl" pr leave
status_is "pr leave with both a map and --all: exit status 2" 2 "--all" "$pathctl" pr leave data --all
status_is "node ID out of range: exit status 2" 2 "65535" "$pathctl" pr fence 65536 --all
status_is "invalid reservation key: exit status 2" 2 "16 hex" "$pathctl" pr preempt 0 data
status_is "cluster ID too short: exit status 2" 2 "12 hex" "$pathctl" node set --cluster-id aabb
status_is "doctor without a daemon: exit status 1" 1 "^problem: daemon: .*systemctl start pathd" \
	"$pathctl" doctor
if [ "$(id -u)" = 0 ]; then
	sent=$("$pathctl" doctor --json | jq -c '.findings[] | select(.what == "device-mapper" and (.remedy // "" | test("root")))' 2>&1)
	[ -z "$sent" ] && echo "ok doctor does not advise root to run it as root" || echo "not ok doctor does not advise root to run it as root: $sent"
fi
status_is "doctor --root inspects another root directory" 1 "^ok: kernel: Linux lab$" "$pathctl" doctor --all --root "$unprivileged_dir"
passed=$("$pathctl" doctor --json | jq '[.findings[] | select(.level == "ok")] | length')
status_is "doctor counts the passed checks" 1 "^$passed checks passed" "$pathctl" doctor
compare "doctor does not list them" "$("$pathctl" doctor | grep '^ok: ')"
status_is "support works without a daemon" 0 "^problem: daemon: .*$unprivileged_dir/no" \
	"$pathctl" support --socket "$unprivileged_dir/no"
# Run support with a fake kernel log and a fake configuration. Only lines with KEEP may reach the report.
fakes=$unprivileged_dir/fakes
mkdir "$fakes"
cat >"$fakes/journalctl" <<'END'
#!/bin/sh
case $* in *--dmesg*) ;; *) exit ;; esac
printf '2026-01-01T00:00:00.000000+0000 host %b\n' \
	'kernel: Command line: ro mistyped=SECRET' \
	'kernel: Kernel command line: ro pathd.login=user:SECRET@192.0.2.1,iqn.a' \
	'kernel: Unknown kernel command line parameters "mistyped=SECRET", will be passed to user space.' \
	'kernel:   with environment:' \
	'kernel:     mistyped=SECRET' \
	'dracut: + echo pathd.login=user:SECRET@192.0.2.1,iqn.a' \
	'dracut: + netroot=iscsi:user:SECRET@192.0.2.1::::iqn.a' \
	'dracut: + echo rd.iscsi.in.password=SECRET' \
	'kernel: a byte that is not UTF-8: \0377 KEEP' \
	'kernel: iscsi: registered transport (tcp) KEEP'
END
cat >"$fakes/grep" <<END
#!/bin/sh
case \$* in */etc/pathd/pathd.conf*) ;; *) exec $(command -v grep) "\$@" ;; esac
printf '/etc/pathd/pathd.conf:%s\n' 'secret = SECRET' '  target-secret=SECRET' 'node.session.auth.password_in = SECRET' \\
	'secret-file = /KEEP' 'allow-short-secret = yes KEEP'
END
chmod +x "$fakes"/*
PATH=$fakes:$PATH "$pathctl" support >"$fakes/report"
status_is "support omits secrets in the kernel log and the configuration" 1 '^0$' grep -ac SECRET "$fakes/report"
status_is "support retains the lines without secrets" 0 '^4$' grep -ac KEEP "$fakes/report"
status_is "no command: exit status 2" 2 "Usage" "$pathctl"
status_is "unknown command: exit status 2" 2 "^pathctl: .*'maps'" "$pathctl" maps
status_is "unknown subcommand: lists the subcommands, exit status 2" 2 "hint: .*show.*rename" "$pathctl" map frobnicate
status_is "unknown option: exit status 2" 2 "^pathctl: .*--frobnicate" "$pathctl" status --frobnicate
status_is "missing argument: exit status 2" 2 "^pathctl: .*TARGET" "$pathctl" login
status_is "extra argument: exit status 2" 2 "^pathctl: .*more" "$pathctl" status more
status_is "missing option value: exit status 2" 2 "^pathctl: .*--portal" "$pathctl" login iqn.a --portal
status_is "repeated option: exit status 2" 2 "^pathctl: .*--timeout" "$pathctl" status --timeout 1s --timeout 2s
status_is "flag with a value: exit status 2" 2 "^pathctl: .*--json" "$pathctl" status --json=yes
status_is "unknown column: lists the columns, exit status 2" 2 "hint: .*map, device, state, " \
	"$pathctl" map list -o map,colour
status_is "empty column list: exit status 2" 2 "^pathctl: .*--output" "$pathctl" map list --output=
status_is "number out of range: prints the range, exit status 2" 2 "0 to 1h" \
	"$pathctl" login iqn.a --time2wait 3601s
status_is "number without a unit: suggests only valid values, exit status 2" 2 "as in 1000ms;" "$pathctl" login iqn.a --path-timeout 1000
status_is "unknown unit: lists the units, exit status 2" 2 "B, KiB, MiB or GiB" "$pathctl" login iqn.a --max-burst 256K
status_is "invalid digest: lists the digests, exit status 2" 2 "none, prefer-none, prefer-crc32c, crc32c" \
	"$pathctl" login iqn.a --header-digest md5
status_is "--user without a secret: exit status 2" 2 "^pathctl: .*secret-file" "$pathctl" login iqn.a --user joe
status_is "logout without a target: exit status 2" 2 "--all" "$pathctl" logout
status_is "empty secret: exit status 1" 1 "standard input: empty" "$pathctl" node set --target-secret-file -
printf 'twelve bytes' >"$unprivileged_dir/secret"
chmod 644 "$unprivileged_dir/secret"
status_is "world-readable secret file: exit status 1" 1 "$unprivileged_dir/secret" \
	"$pathctl" node set --target-secret-file "$unprivileged_dir/secret"
chmod 640 "$unprivileged_dir/secret"
status_is "a group-readable secret file is accepted" 3 "systemctl start pathd" \
	"$pathctl" node set --target-secret-file "$unprivileged_dir/secret"
status_is "socket path too long: exit status 1" 1 "." \
	"$pathctl" status --socket "$(printf 'x%.0s' $(seq 200))"
status_is "--version: exit status 0" 0 "^pathctl [0-9]" "$pathctl" --version
status_is "options are accepted before the command" 3 "/tmp/nowhere" "$pathctl" --socket /tmp/nowhere status
if [ -w /dev/full ]; then
	if "$pathctl" help >/dev/full 2>/dev/null; then
		echo "not ok a write error on stdout is a failure: exit status 0"
	else
		echo "ok a write error on stdout is a failure"
	fi
fi
