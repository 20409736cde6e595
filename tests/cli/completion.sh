#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Presses Tab in bash, zsh and fish, in a terminal, and checks the resulting command line.
set -u
. "$(dirname "$0")/../scenarios/lib.sh" "$1"
. "$(dirname "$0")/../lib/terminal.sh"
needs jq tmux zsh fish
scripts=$(cd "$(dirname "$0")/../../packaging/completion" && pwd)
attach_target=iqn.2026-01.org.example:null
export PATHD_SOCKET=$work/run/pathd.sock PATH=$scenario_build/tools:$PATH HOME=$work

start_null && start_pathd && attach "${null_ports[0]}" || exit 1
touch "$work/secret.txt"

candidates() { pathctl help --complete "$@" | cut -f1 | xargs; }
equals "an optional argument is completed" "$(candidates top '')" mpath0
equals "a second argument is completed" "$(candidates map switch mpath0 '')" "$(ctl path list --names)"
equals "a repeated argument is completed" "$(candidates path fail lo '')" "$(ctl path list --names)"
equals "an option's value is not counted as an argument" "$(candidates top --interval 2s '')" mpath0
equals "there is no candidate after the last argument" "$(candidates top mpath0 '')" ''
# shellcheck disable=SC2097,SC2098 # --socket gets the original value
equals "names come from the daemon that --socket selects" \
	"$(PATHD_SOCKET=/nowhere candidates --socket="$PATHD_SOCKET" map show '')" mpath0
equals "without a daemon, nothing is printed" "$(PATHD_SOCKET=/nowhere pathctl help --complete map show '' 2>&1)" ''
equals "a portal is completed without the table's heading" "$(candidates what-if '' | grep -oE '^(PORTAL|127[^ ]*)')" "127.0.0.1:${null_ports[0]}"
candidates logout --all -o '' >/dev/null
equals "a command without --output is not run for its columns" "$(sessions_up)" 1

completes() { # SHELL TYPED EXPECTED
	press C-u \; send-keys -l -- "pathctl $2" \; send-keys Tab \; send-keys -l '@'
	check "$1: '$2' becomes '$3'" shows "pathctl $3 ?@\$"
}
mkdir -p "$work/.local/share/fish/generated_completions" # or fish would parse all man pages
for shell in bash zsh fish; do
	case $shell in
	bash) command=(bash --norc) setup=". /usr/share/bash-completion/bash_completion; . $scripts/pathctl" ;;
	zsh) command=(zsh -f) setup="fpath=($scripts \$fpath); autoload compinit; compinit -u -D" ;;
	fish) command=(fish --no-config) setup="set fish_autosuggestion_enabled 0; source $scripts/pathctl.fish" ;;
	esac
	terminal_start 120 24 "${command[@]}" || exit 1
	targets_pids+=("$terminal_pid")
	type_line "$setup; cd $work; echo ready | tr r R"
	shows Ready
	completes $shell 'pers' 'persistent'
	completes $shell 'map sw' 'map switch'
	completes $shell 'top --int' 'top --interval'
	completes $shell 'top --sort=l' 'top --sort=latency'
	completes $shell 'top ' 'top mpath0'
	completes $shell 'logout iqn.2026-01.org.example:n' "logout $attach_target"
	completes $shell 'map list -o map,sta' 'map list -o map,state'
	completes $shell 'node set --target-secret-file sec' 'node set --target-secret-file secret.txt'
	terminal_stop
done
