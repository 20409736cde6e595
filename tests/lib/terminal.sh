# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs a program in a terminal that tmux emulates. Needs the directory $work and the function wait_until.

terminal() { tmux -u -f /dev/null -S "$work/tmux.sock" "$@"; }

# terminal_start WIDTH HEIGHT COMMAND…: sets $terminal_pid to the tmux server, which the caller stops.
terminal_start() {
	LC_ALL=C.UTF-8 terminal new-session -d -x "$1" -y "$2" -- env -u NO_COLOR "${@:3}" &&
		terminal set-option -g status off \; resize-window -x "$1" -y "$2" || return
	terminal_pid=$(terminal display-message -p '#{pid}')
}
terminal_stop() {
	terminal kill-server
	rm -f "$work/tmux.sock"
}
press() { terminal send-keys "$@"; } # KEY…
type_line() { terminal send-keys -l -- "$1" \; send-keys Enter; }
screen() { terminal capture-pane -p "$@"; }
screen_matches() { screen | grep -qE -- "$1"; } # PATTERN
screen_lacks() { ! screen_matches "$1"; }
# eventually COMMAND…: waits until COMMAND succeeds, and prints the screen to standard error if it does not.
eventually() {
	wait_until 10 "$@" && return
	screen >>"$work/screens.log"
	screen >&2
	return 1
}
shows() { eventually screen_matches "$1"; } # PATTERN
