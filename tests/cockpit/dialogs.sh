#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A dialog of the Cockpit page changes only what the user has changed, and no view looks healthier than the host is.
[ -n "${isolated:-}" ] || exec env isolated=yes "$(dirname "$0")/../lib/isolate" bash "$0" "$@"
. "$(dirname "$0")/../scenarios/lib.sh" "$1"
. "$(dirname "$0")/lib.sh"
needs "${cockpit_programs[@]}" tgtd fio

secret=chap-secret-4711 map=mpath0
persistent="Persistent: log in again after a reboot"

log_in_with() { fill Authentication CHAP && fill "User name" alice && fill Secret "$1" && press "Log in"; } # SECRET
stored_logins() { is "$(query '.records | length' persistent list)" "$1"; } # COUNT
path_at() { query ".paths[] | select(.portal == \"$1\").name" path list; } # PORTAL
settings() { query "[(\"$a\", \"$b\") as \$portal | .paths[] | select(.portal == \$portal).$1]" path list; } # MEMBER
reboot() { end_pathd && find "$pathd_run" -mindepth 1 -delete && start_pathd; }
in_both_themes() { # NAME COMMANDS
	step "$1" "$2"
	[ -z "${PATHD_TEST_SCREENSHOTS:-}" ] || { set_theme dark && step "$1, in the dark theme" 'see html.dark' && set_theme light; }
}

truncate -s 128M "$work/disk.img"
start_tgtd 2 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" && tgt_chap 1 alice $secret && start_proxy "${tgt_ports[@]}" || exit 1
a=127.0.0.1:${proxy_ports[0]} b=127.0.0.1:${proxy_ports[1]}
ln -s $pathd_run "$work/run" # for the NBD sockets
start_pathd
ctl portal add "$a" >&2 && ctl portal add "$b" >&2 && start_browser && start_cockpit || exit 1

# ---- logins ----

step "an empty secret is an error that names its field" 'press Targets && press "Log in: $iqn" && fill Authentication CHAP && press "Log in" &&
	see "dialog .alert" "^Secret is required"'
step "a wrong secret stores nothing" 'log_in_with wrong-secret-1 && see "dialog .alert" authentication && stored_logins 0 &&
	is "$(query .state status)" ok'
step "a retry obeys the state of Persistent" 'press "$persistent" && log_in_with $secret && dialog_closes && see "[data-map=$map]" && stored_logins 0'
in_both_themes "a login that is persistent on one portal is marked" 'ctl login $iqn --portal $a --persistent >&2 && press Targets &&
	see td "persistent on 1 of 2 portals" && ctl target list | grep "on 1 of 2 portals"'
step "its menu makes the other one persistent" 'choose $iqn "Make persistent" && see td "^persistent$" && stored_logins 2'
step "a mistyped secret does not replace the stored one" 'choose $iqn "Log out" && press "Log out" && dialog_closes &&
	press "Log in: $iqn" && log_in_with wrong-secret-1 && see "dialog .alert" "rejected the new.*credentials" && press Close &&
	reboot && see "[data-map=$map][data-state=ok]" "2 of 2"'
step "an unreachable target stores no login, and the page shows only that error" 'ctl logout $iqn --persistent >&2 && proxy all down >&2 &&
	press Targets && see td ^none && press "Log in: $iqn" && log_in_with $secret && see "dialog .alert" refused && stored_logins 0 &&
	is "$(query .problems status)" "[]" && see header "ok · 0 volumes"'
proxy all pass >/dev/null
step "the login succeeds after the repair" 'press "Log in" && dialog_closes && see "[data-map=$map][data-state=ok]" && stored_logins 2'

# ---- policies ----

step "saving the policy dialog without a change stores nothing" 'choose $map "Change policy" && press Save && dialog_closes &&
	is "$(map_field $map policy_source)" built_in'
step "a weight that is too large is an error that names its field" 'choose $map "Change policy" && press weighted-paths &&
	fill "Weight of path $(path_at $a)" 99999999999 && press Save && see "dialog .alert" "^Weight is out of range.*4294967295"'
step "weights are set" 'fill "Weight of path $(path_at $a)" 10 && fill "Weight of path $(path_at $b)" 50 && press Save && dialog_closes'
save_while_b_is_absent() { # COMMANDS: edit the open dialog
	proxy p1 down >&2 && reboot && see "[data-map=$map]" && choose $map "Change policy" && eval "$1" && press Save && dialog_closes &&
		proxy p1 pass >&2 && wait_until 30 has_usable $map 2
}
step "the weight of an absent path is kept" 'save_while_b_is_absent "fill \"Weight of path \$(path_at $a)\" 5" && is "$(settings weight)" "[5,50]"'
step "an absent path stays the preferred one" 'ctl policy set $map failover --preferred "$(path_at $b)" >&2 &&
	save_while_b_is_absent "fill \"Role of path \$(path_at $a)\" primary" && is "$(settings preferred)" "[false,true]"'
ctl policy set $map round-robin >&2 # so that a path that hangs gets some of the writes

# ---- faults ----

start_traffic 3600 || exit 1
# The writes wait until a new connection through the other portal has stopped those of the failed one.
proxy p0 silent >/dev/null && proxy p1 drop >/dev/null
in_both_themes "a stall shows the age of its oldest request" 'see "[data-map=$map][data-state=stalled]" "> [0-9.]+ s" &&
	see "[data-plot=\"Mean latency\"] strong" "oldest request" && ! shows .charts "no I/O" && see ".box .badge.warning" ^lo$'
step "pathctl top shows it too" 'ctl top --count 1 | grep "oldest request has waited"'
in_both_themes "a portal that hangs is a warning with its cause" 'press Targets && see "td .badge.warning" "1 of 2 logged in" && see ".badge.danger" "$b ."'
step "the latency then includes the time in the queue" 'proxy p0 pass >&2 && wait_until 60 json_matches 0 ".maps[0].stats | .stalled == 0 and .waited_us > 5e6" ctl map list &&
	PATHD_SOCKET=$pathd_run/pathd.sock "$scenario_build/tools/pathd-metrics" </dev/null | awk "/^pathd_map_wait_seconds_total/ { found = \$NF > 5 } END { exit !found }"'
proxy p1 pass >/dev/null
for width in 1024 400; do
	resize $width 900
	in_both_themes "the names and menus of volumes and paths fit into $width pixels" 'press Overview && see "[data-path]" &&
		fits "main .kebab, [data-map] > th, [data-path] > th"'
	step "so do those of portals and targets" 'press Targets && see .targets && fits "main .kebab, .targets tbody th"'
done
resize 1280 800
intact stop_traffic "I/O had no errors"
wait_until 30 has_usable $map 2

# ---- actions that take time ----

proxy all delay 700 >/dev/null
in_both_themes "a dialog whose action runs cannot be cancelled" 'press "Add portal" && fill Address "$a" && proxy p0 stop c2s >&2 && press Add &&
	see dialog "running, and cannot be cancelled" && ! shows "dialog button" Cancel'
step "the page lists the action, and then its result" 'press Hide && see .running "Running: Add a portal" && proxy p0 pass >&2 &&
	see dialog "Add a portal.*succeeded" && press Close && lacks ".running p"'
step "that also holds for a logout after Escape" 'choose $iqn "Log out" && press "Log out" && type_keys "$key_escape" &&
	see dialog "Log out of.*succeeded" && press Close'
proxy all pass >/dev/null

# ---- without portals ----

step "the sessions are shown after their portals are removed" 'ctl login $iqn >&2 && choose $a Remove && see dialog "persistent login" && press Remove &&
	dialog_closes && ctl portal remove $b >&2 && see .card "Add a portal or" && see ".badge.ok" "2 of 2 logged in"'
step "the stored logins provide the portals after a logout" 'choose $iqn "Log out" && press "Log out" && dialog_closes && press "Log in: $iqn" &&
	see "dialog .choice" "$b" && press "Log in" && dialog_closes && see "[data-map=$map][data-state=ok]"'
step "an action without a daemon names the daemon" 'choose $map "Change policy" && press failover && end_pathd && press Save &&
	see "dialog .alert" "pathd is not running"'
equals "the page raised no exception and broke no content security rule" "$(page_errors)" ""
