#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs pathctl top in a terminal and in a pipe, while paths fail and the daemon restarts.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/terminal.sh"
needs fio jq tmux
attach_target=iqn.2026-01.org.example:null
export PATHD_SOCKET=$work/run/pathd.sock PATH=$scenario_build/tools:$PATH

maps_are() { [ "$(screen | awk '/^MAP/ { list = 1; next } list && /^[a-p]/ { print $1 }' | xargs)" = "$*" ]; }
line_after() { screen | grep -v '^ least-' | grep -A1 -E -- "$1" | tail -1 | grep -qE -- "$2"; } # PATTERN PATTERN
is_alternate_screen() { [ "$(terminal display-message -p '#{alternate_on}')" = "$1" ]; } # 0|1
is_restored() {
	eventually is_alternate_screen 0 && [ "$(terminal display-message -p '#{cursor_flag}#{wrap_flag}')" = 11 ] || return
	type_line "clear; stty -a | grep -c ' icanon .* echo ' | sed s/^/restored=/"
	shows '^restored=1'
}

refused "without a daemon, top exits with status 3" "systemctl start pathd" 3 pathctl top
refused "an unknown sort column is a usage error" "allowed: .*latency" 2 pathctl top --sort size
null_portals=2 start_null --luns 3 && start_proxy "${null_ports[@]}" && start_pathd || exit 1
# dash does not change the terminal's settings, so it does not hide those that top leaves behind.
terminal_start 80 24 dash -i || exit 1
targets_pids+=("$terminal_pid")
type_line "pathctl top"
check "an empty host shows the next step" shows 'No maps.*pathctl portal add'

check "login creates the maps" attach "${proxy_ports[0]}" --persistent
check "all paths appear" shows 'maps 3/3 ok  paths 6/6 usable'
ctl map rename mpath1 a-name-that-is-too-long-for-its-column >/dev/null
long=a-name-tha~-its-column
check "a long name keeps its start and its end" eventually maps_are $long mpath0 mpath2
check "all columns fit into 80 characters" shows '^MAP/PATH +STATE, SHARE +IOPS +READ +WRITE +LATENCY +FLIGHT +HELD +ERRORS$'

spawn fio.log "${paced_fio[@]}" --name=reads --thread --ioengine=nbd --uri="$(uri mpath2)" --rw=randread --bs=4k --size=16M \
	--iodepth=4 --rate_iops=200 --time_based --runtime=600
check "a busy map shows IOPS, throughput and latency" shows '^mpath2 +ok +[1-9][0-9]* +[0-9.]+[KM] +0 +[0-9.]+ms +[0-9]+ +0 +0$'
press i
check "the key i sorts by IOPS" eventually maps_are mpath2 $long mpath0
press r
check "the key r reverses the order" eventually maps_are mpath0 $long mpath2
press n '?'
check "the key ? shows the help" shows '^  HELD '
press x

ctl policy set mpath2 failover >/dev/null
check "a map shows its policy" eventually line_after '^mpath2 ' '^ failover$'
check "the path in use has a full bar" shows '^ [0-9]+:2 .* up 100% (█){4} '
check "the other path is shown as standby" shows '^ [0-9]+:2 .* up \(standby\) '
check "the bar is green" grep -q $'\e\\[32mup ' <(screen -e)
screen >&2
ctl policy set mpath2 round-robin >/dev/null
terminal resize-window -x 160 -y 24
check "a wide terminal has the policy in a column" shows '^mpath2 .{130,} round-robin$'
check "it has longer bars" shows ' up [3-6][0-9]% (█){15}'
screen >&2
terminal resize-window -x 80 -y 24
press / q u e u e
check "typing filters the maps, and q does not quit meanwhile" eventually maps_are $long mpath0
press x
check "a filter without a match is explained" shows '^Nothing matches'
press BSpace Enter r
check "Enter keeps the filter, and the keys work again" eventually maps_are mpath0 $long
press r Escape
check "Esc clears the filter" eventually maps_are $long mpath0 mpath2
type_line "/:${proxy_ports[0]}"
check "a portal as the filter hides the other paths" eventually screen_lacks ":${proxy_ports[1]}"
check "it keeps the maps" maps_are $long mpath0 mpath2
press Escape
ctl policy set mpath2 default >/dev/null

path=$(ctl path list mpath0 --names | tail -1)
ctl path fail "$path" >/dev/null
check "a map with a problem comes first" eventually maps_are mpath0 $long mpath2
check "its broken path comes first" eventually line_after '^mpath0 +degraded' "^ $path .* admin-failed"
check "the daemon's problem is shown" shows '^! map mpath0: '
press m
check "the key m hides healthy paths" eventually screen_lacks ' up '
check "the key m does not hide the broken path" screen_matches admin-failed
press m
ctl path reinstate "$path" >/dev/null

terminal resize-window -x 80 -y 8
check "a resized terminal is redrawn" shows 'lines 1-4/12'
press Down
check "the list scrolls by a line" shows 'lines 2-5/12'
press End
check "the list scrolls to its end" shows 'lines 9-12/12'
terminal resize-window -x 5 -y 1
eventually screen_matches '^q qui$'
terminal resize-window -x 80 -y 24
check "top survives a tiny terminal" eventually maps_are $long mpath0 mpath2

press C-z
check "suspending restores the terminal" is_restored
type_line fg
check "resuming redraws the screen" shows 'paths 6/6 usable'
press C-c
check "SIGINT restores the terminal" is_restored

type_line "NO_COLOR=1 pathctl top --ascii"
check "--ascii draws the bars with #" shows ' up .*% #'
equals "NO_COLOR disables the colours" "$(screen -e | grep -c $'\e\\[3[1-6]m')" 0
press q
eventually is_alternate_screen 0

check "JSON: rates are counter differences per second, and a map is the sum of its paths" eval \
	'pathctl top mpath2 --count 1 --json | jq -e ".rows as [\$map, \$a, \$b] | (.rows | length) == 3 and \$map.iops > 0 and
		(\$map.iops - \$a.iops - \$b.iops | fabs) <= 1 and (\$map.read_bytes_per_s / 4096 - \$map.iops | fabs) <= 1"'

type_line "pathctl top --interval 3600s; echo status=\$?"
check "the first screen does not wait for the interval" shows 'paths 6/6 usable'
proxy p1 down >/dev/null
check "a cut path appears without waiting for the interval" shows "^ [0-9]+:0 127.0.0.1:${proxy_ports[1]} +down "
press q
check "the key q exits with status 0" shows '^status=0'
check "exiting restores the terminal" is_restored
type_line "pathctl top"
check "a cut portal is one problem" shows "^! portal 127.0.0.1:${proxy_ports[1]}: connection refused"
check "the problem states its effect" shows '^  I/O continues; 1 session is down; 3 maps have 1 of 2 paths'
equals "its paths do not repeat the error" "$(screen | grep -ci 'connection refused')" 1
screen >&2
press v
check "the key v shows the sessions of each target" eventually line_after '^iqn.* degraded +[1-9]' "^ [0-9]+ 127.0.0.1:${proxy_ports[1]} .*failed"
equals "each session has one line" "$(screen | grep -cE '^ [0-9]+ 127')" 2
screen >&2
press v
check "then it shows the sessions of each interface" eventually line_after '^lo +degraded +[1-9]' "^ [0-9]+ 127.0.0.1:${proxy_ports[1]} +failed"
screen >&2
press v

script -qec 'stty cols 80; pathctl top --count 1' /dev/null </dev/null | tr -d '\r' | tee "$work/terminal.txt" >&2
check "--count on a terminal has the columns of the screen" grep -qE '^MAP/PATH +STATE, SHARE .* ERRORS$' "$work/terminal.txt"
equals "it has a line for each path" "$(grep -cE '^ [0-9]+:[0-9]+ 127' "$work/terminal.txt")" 6
equals "it has no wide line and no control characters" "$(LC_ALL=C.UTF-8 grep -cE '.{81}|[[:cntrl:]]' "$work/terminal.txt")" 0

script -qc 'stty cols 60; pathctl what-if lo' /dev/null </dev/null | tr -d '\r' >"$work/terminal.txt"
equals "what-if wraps the line of a long name" "$(grep -c '^    [a-z]' "$work/terminal.txt") $(grep -cE '.{61}' "$work/terminal.txt")" "1 0"

pathctl top --count 2 --sort iops >"$work/plain.txt"
equals "a pipe gets each sample with a line for each map and path" "$(grep -cE '^(mpath|a-name)' "$work/plain.txt")" 18
equals "a pipe gets no control characters" "$(grep -c '[[:cntrl:]]' "$work/plain.txt")" 0
check "a pipe gets the reason" grep -qE "^mpath2 .*:${proxy_ports[1]} +down .*[Cc]onnection refused" "$work/plain.txt"

proxy p0 down >/dev/null
check "a map without a path shows its requests as held, not in flight" shows '^mpath2 +queueing .* 0 +[1-9] +0$'
proxy all pass >/dev/null
kill_pathd
check "a stopped daemon replaces the list with a hint" shows 'systemctl start pathd'
start_pathd
check "top continues after a restart of the daemon" shows 'paths 6/6 usable'
