#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Uses the diagram, the charts and the tables of the Cockpit page with 12 LUNs on four portals, and with 100 targets.
[ -n "${isolated:-}" ] || exec env isolated=yes "$(dirname "$0")/../lib/isolate" bash "$0" "$@"
. "$(dirname "$0")/../scenarios/lib.sh" "$1"
. "$(dirname "$0")/lib.sh"
needs "${cockpit_programs[@]}" tgtd fio nsenter socat

texts() { js 'return [...document.querySelectorAll(arguments[0])].map(e => e.textContent.trim()).join(" ")' "$1"; } # SELECTOR
has_texts() { is "$(texts "$1")" "$2"; } # SELECTOR TEXTS
rows_are() { wait_until 5 has_texts "[data-map] > th" "$*"; }
first_row_is() { see "[data-map=$1]:first-child"; }
focus_is() { is "$(js 'return document.activeElement.ariaLabel ?? document.activeElement.textContent')" "$1"; }
has_one_problem() { is "$(js 'return document.querySelectorAll(".alert").length')" 1; }
remove_map() { printf '{"method": "org.pathd.RemoveMap", "parameters": {"map": "%s"}}\0' "$1" | socat - UNIX-CONNECT:$pathd_run/pathd.sock >/dev/null; }
marked_boxes=".box:is(.warning, .danger) .badge"
line_count() { js 'return document.querySelectorAll(".lines " + arguments[0]).length' "$1"; } # SELECTOR

start_pathd
start_array 1 2 3 4 5 6 7 8 9 10 2048 12 && start_browser 1280 900 && start_cockpit || exit 1
largest=$(query '.maps | max_by(.size_bytes).name' map list)

step "twelve healthy LUNs fit on a screen of 1280 by 900" 'rows_are mpath{0..11} && see header "48 of 48" &&
	is "$(js "const e = document.documentElement; return e.scrollHeight <= e.clientHeight && e.scrollWidth <= e.clientWidth")" true'
step "one diagram has each interface, portal and target once" 'is "$(line_count .ok)" 8 &&
	has_texts ".box.ok .badge" "eth1 eth2 192.0.2.10:3260 192.0.2.11:3260 198.51.100.10:3260 198.51.100.11:3260 array1"'
step "a column sorts by value, and a second click reverses the order" 'press Size && first_row_is $largest &&
	see "[aria-sort=descending]" Size && press Size && see "[data-map=$largest]:last-child" && press Name && rows_are mpath{0..11}'
step "a search finds a part of a WWID, and expands a single map" 'fill "Search volumes" "$(map_field mpath7 wwid | cut -c 3-)" &&
	rows_are mpath7 && see "[data-path]"'
step "a search for a complete name finds only that map" 'fill "Search volumes" MPATH1 && rows_are mpath1'
step "a search without a match shows a message" 'fill "Search volumes" "mpath1 eth3" && see .none && type_keys "$key_escape" && rows_are mpath{0..11}'

map=mpath5
start_traffic 3600 || exit 1
step "the busy map sorts first, with its throughput and its user" 'press Throughput && first_row_is $map &&
	see "[data-map=$map]" "NBD client.*iB/s.* ms"'
step "the charts show the I/O of the maps that the search finds" 'see "[data-plot=Throughput] strong" iB/s &&
	see "[data-plot=\"Mean latency\"] strong" " ms" && see .curve && fill "Search volumes" mpath6 &&
	see "[data-plot=Throughput] strong" "no I/O" && type_keys "$key_escape" && press State'

path=$(query '.paths | map(select(.interface == "eth2"))[0].name' path list mpath3)
step "a row expands to its paths, and shows no action outside a menu" 'lacks "[data-path]" && press "Details: mpath3" &&
	path_in $path up eth2 && ! shows main Disable'
step "Escape closes a menu and returns the focus" 'press "Actions: $path" && focus_is "Disable path" && type_keys "$key_escape" &&
	lacks .menu && focus_is "Actions: $path"'
step "a second click closes a menu" 'press "Actions: $path" && see .menu && press "Actions: $path" && lacks .menu'
step "a click elsewhere closes a menu" 'press "Actions: $path" && see .menu && press State && lacks .menu && focus_is State && press State'
step "a menu is used with the keyboard alone" 'press Targets && press "Actions: $iqn" && type_keys "$key_escape$key_enter$key_up" &&
	focus_is "Log out" && type_keys "$key_down$key_enter" && see dialog "Log in to" && type_keys "$key_escape" && dialog_closes &&
	focus_is "Actions: $iqn" && press Overview'
step "Rescan finds a LUN whose map was removed" 'remove_map mpath11 && see "[data-map=mpath11][data-state=new]" && press Rescan &&
	see dialog "4 of 4 sessions.*New volumes: mpath11" && press Close && see "[data-map=mpath11][data-state=ok]"'

in_array ip link set eth2 down
step "a pulled cable is one problem, and only its interface is marked" 'see header "24 of 48" && see .box.danger "eth2.*carrier" &&
	wait_until 5 has_one_problem && see .alert "eth2.*carrier.*12 maps.*Hint" && has_texts "$marked_boxes" eth2 &&
	is "$(line_count .danger) $(line_count .ok)" "2 4"'
step "a path that is down shows the cause" 'path_in $path down "eth2.*carrier"'
step "Rescan skips the sessions that are down" 'press Rescan && see dialog "2 of 4 sessions" && lacks "dialog .alert" && press Close'
in_array ip link set eth2 up
step "the mark disappears with the problem" 'see header "48 of 48" && wait_until 5 lacks ".alert, $marked_boxes"'
intact stop_traffic "I/O had no errors"

null=iqn.2026-01.org.example:null
start_null --targets 100 --distinct --size 16M && ctl portal add "127.0.0.1:${null_ports[0]}" >/dev/null || exit 1
for number in {0..99}; do
	ctl login "$null:$number" >/dev/null || exit 1
done
step "many healthy targets share one box" 'see header "112 volumes" && see .box.ok "^101 targets"'
step "a click on a box shows the maps behind it" 'on_element click {} "return [...scope.querySelectorAll(\".box\")]
	.find(e => e.title === arguments[0])" eth1 && rows_are mpath{0..11}'
step "a search finds one of many targets" 'press Targets && fill "Search targets" null:42 &&
	wait_until 5 has_texts ".targets tbody th" $null:42'
equals "the page raised no exception and broke no content security rule" "$(page_errors)" ""
