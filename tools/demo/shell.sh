#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Starts the lab and a shell in it, for tools/quickstart --shell.
# Usage: shell.sh PLANE BUILD terminal "TERM ROWS COLUMNS", or shell.sh PLANE BUILD commands TEXT
# shellcheck disable=SC2154 # lab.sh sets the variables
# shellcheck source=/dev/null
. "$(dirname "$0")/lab.sh" "$1" "$2"
start_lab

if [ "$3" = commands ]; then
	eval "$4" 2>&1
	exit
fi

echo "The lab runs $description."
echo "This is node alpha, and the portals are ${portals[*]}."
echo "Besides pathctl, you can use these commands:"
lab help
echo "Follow docs/tutorial.md. Type exit to remove the lab."

read -r terminal rows columns <<<"$4"
{
	declare -f
	compgen -v | grep '^[a-z]' | while read -r name; do declare -p "$name"; done
	echo "stty rows $rows columns $columns; PS1='alpha# ' HISTFILE=''"
} >bashrc
# script(1) provides a terminal with job control, although the output goes to a file or a pipe.
env --default-signal TERM="$terminal" SHELL=/bin/sh script -qc 'exec bash --rcfile bashrc' /dev/null <"${PATHD_GUEST_INPUT:-/dev/tty}" &
targets_pids+=($!)
wait $!
