#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Uses the Cockpit page in a browser, from a stopped daemon and an empty host to a working map and back.
# With PATHD_TEST_SCREENSHOTS=DIRECTORY, it saves a screenshot of each step.
[ -n "${isolated:-}" ] || exec env isolated=yes "$(dirname "$0")/../lib/isolate" bash "$0" "$@"
. "$(dirname "$0")/../scenarios/lib.sh" "$1"
. "$(dirname "$0")/lib.sh"
needs "${cockpit_programs[@]}" tgtd istgt fio

secret=chap-secret-4711
initiator=iqn.2026-01.org.example:browser

truncate -s 128M "$work/disk.img" "$work/hostile.img"
start_tgtd 2 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" && tgt_chap 1 alice $secret &&
	start_proxy "${tgt_ports[@]}" || exit 1
ln -s $pathd_run "$work/run" # for the NBD sockets
mkdir "$work/bin"
cat >"$work/bin/systemctl" <<SCRIPT
#!/bin/sh
[ -e "$work/systemctl.txt" ] || { : >"$work/systemctl.txt"; echo "no such service" >&2; exit 1; }
echo "\$@" >"$work/systemctl.txt"
SCRIPT
chmod +x "$work/bin/systemctl"
start_browser && PATH=$work/bin:$PATH start_cockpit || exit 1

# ---- from an empty host to a map ----

step "a failed start of the daemon shows the reason" 'see "#stopped" && press "Start pathd" && press Start && see "dialog .alert" "no such service"'
step "the page starts the daemon" 'press Start && dialog_closes &&
	is "$(cat "$work/systemctl.txt")" "enable --now pathd.service"'
start_pathd
step "an empty host shows its initiator name and the next step" 'see .empty "$(query .name node show).*Add portal"'
step "an invalid initiator name shows the daemon's error" 'press Targets && press "Change name" &&
	fill "Initiator name" "no name$key_enter" && see "dialog .alert" "no name"'
step "the initiator name is changed" 'fill "Initiator name" "$initiator$key_enter" && dialog_closes &&
	see .card $initiator && is "$(query .name node show)" $initiator'
step "a portal is added with the keyboard alone" 'js "document.querySelector(\"nav a\").focus()" && type_keys "$key_enter" &&
	see .empty && type_keys "$key_tab$key_tab$key_tab$key_tab$key_enter" && see dialog &&
	type_keys "127.0.0.1:${proxy_ports[0]}$key_enter" && dialog_closes && see th "$iqn"'
step "a mistyped portal is replaced by the corrected one" 'press "Add portal" && fill Address 127.0.0.1:1 && press Add &&
	see "dialog .alert" refused && fill Address "127.0.0.1:${proxy_ports[1]}" && press Add && dialog_closes &&
	see .targets "$iqn.*${proxy_ports[1]}" && is "$(query ".portals | length" portal list)" 2'
step "an unreachable iSNS server shows the error, and is not kept" 'press "Add iSNS server" && fill Address 127.0.0.1:1 && press Add &&
	see "dialog .alert" refused && type_keys "$key_escape" && dialog_closes && is "$(query .servers isns list)" "[]"'
step "a portal is removed" 'choose "127.0.0.1:${proxy_ports[1]}" "Remove" && press Remove && dialog_closes &&
	is "$(query ".portals | length" portal list)" 1'
step "the page shows a portal that pathctl adds" 'ctl portal add "127.0.0.1:${proxy_ports[1]}" && see .targets "$iqn.*${proxy_ports[1]}"'
step "a wrong CHAP secret shows the daemon's error, and its hint without pathctl's options" 'press "Log in: $iqn" && fill Authentication CHAP &&
	fill "User name" alice && press "Persistent: log in again after a reboot" &&
	fill Secret wrong-secret-1 && press "Log in" && see "dialog .alert" "authentication.*Hint: [^-]*secret[^-]*$"'
step "both portals share that error" 'see "dialog .alert" "127.0.0.1:[0-9]+, 127.0.0.1:" &&
	is "$(js "return document.querySelectorAll(\"dialog .alert\").length")" 1'
step "the right secret leads to a map with two paths" 'fill Secret $secret && press "Log in" && dialog_closes &&
	see "[data-map=mpath0][data-state=ok]" "2 of 2" && is "$(query "[.sessions[].auth]" session list)" "[\"chap\",\"chap\"]"'
map=mpath0
read -r first second < <(query '[.paths | sort_by(.portal != "127.0.0.1:'"${proxy_ports[0]}"'")[].name] | join(" ")' path list)
step "the login is made persistent with its credentials" 'is "$(query .records persistent list)" "[]" && press Targets &&
	choose $iqn "Make persistent" && see td ^persistent && wait_until 5 eval "is \"\$(query \"[.records[].chap_user] | join(\\\" \\\")\" persistent list)\" \"alice alice\""'
step "the secret is in no URL, element, browser storage or log" '! js "return [top.location.href, location.href,
	document.documentElement.outerHTML, JSON.stringify([localStorage, sessionStorage])]" | grep $secret - "$work"/{pathd,cockpit}.log'

# ---- paths ----

step "the policy dialog explains each choice, and has no setting that the policy lacks" 'press Overview && choose $map "Change policy" &&
	see .choice "least-blocks.*bytes" && lacks "dialog :is(select, [type=number], .muted:empty)"'
step "failover has roles and a preferred path, but no weights" 'press failover && see "dialog th" Role && see .field Preferred && lacks "[type=number]"'
step "invalid path settings show the daemon's error" 'fill "Role of path $first" primary && fill "Role of path $second" primary &&
	press Save && see "dialog .alert" primary'
step "a policy is set with a weight" 'press weighted-paths && lacks "dialog select" && fill "Weight of path $first" 7 && press Save &&
	dialog_closes && see "[data-map=$map] td" ^weighted-paths && is "$(query "[.paths[].weight] | sort" path list)" "[0,7]"'
start_traffic 3600 || exit 1
step "each path shows its share and its weight" 'see "[data-path=\"$second\"] .share" "^100 %" &&
	see "[data-path=\"$first\"] .share" "^0 %" && see "[data-path=\"$first\"] .weight" "^7$"'
step "another policy resets the weight" 'choose $map "Change policy" && press round-robin && press Save && see dialog "weight" && press Close &&
	see dd round-robin && is "$(map_field $map policy)$(query "[.paths[].weight]" path list)" "round-robin[0,0]"'
step "each path shows its throughput and latency" 'path_in $first up "iB/s.* ms" && path_in $second up "iB/s.* ms"'
step "Enter cancels the confirmation that names the affected map" 'choose $first "Disable path" &&
	see dialog "$map .in use. will have 1 usable path" && type_keys "$key_enter" && dialog_closes && has_usable $map 2'
step "a path is failed, and its menu button keeps the focus" 'choose $first "Disable path" && see dialog && press "Disable path" && path_in $first admin-failed &&
	is "$(js "return document.activeElement.ariaLabel")" "Actions: $first"'
step "the failed path is listed as waiting for an administrator" 'see .problems "^Waiting for an administrator.*$map.*disabled"'
step "its hint names the menu item" 'path_in $first admin-failed "disabled" && see .alert "Hint: .*Enable path" && ! shows .alert pathctl'
step "the last path cannot be disabled, and the dialog shows the reason" 'choose $second "Disable path" && see dialog "last usable path" && lacks .destructive'
step "a path is reinstated" 'press Close && choose $first "Enable path" && path_in $first up'
proxy p1 down >/dev/null
step "a cut path is shown with its cause, and its portal is marked" 'path_in $second down refused &&
	see "main > .problems:first-child > :first-child" "${proxy_ports[1]}.*refused.*Hint" && path_in $first up &&
	see .box.danger "${proxy_ports[1]}"'
step "the page follows Cockpit's dark theme" 'lacks html.dark && set_theme dark && see html.dark'
step "the cut is an ongoing incident, with its events folded" 'press History && lacks "details[open]" &&
	see "[data-incident=open]:first-child" "${proxy_ports[1]}.*refused.*$map had 1 of 2 paths"'
step "the incident unfolds to its events" 'on_element click {} "return scope.querySelector(\".timeline summary\")" &&
	see "details[open] tr" "path $second"'
proxy p1 pass >/dev/null
step "the incident ends, and stays unfolded" 'set_theme light && see "[data-incident=ended]:first-child details[open]" &&
	see ".timeline .when" "for [0-9]+ s"'
step "the timeline fits a narrow window" 'resize 400 800 && is "$(js "return document.documentElement.scrollWidth <= innerWidth")" true'
resize 1280 800
step "the path recovers and the problems disappear" 'press Overview && path_in $second up && wait_until 5 lacks .alert'
step "a logout lists the affected map, and fails while it is in use" 'press Targets && choose $iqn "Log out" &&
	see "dialog li" "$map .in use. loses 2 of 2 paths" && press "Log out" && see "dialog .alert" "Hint: [^-]*$" && has_usable $map 2'
press Cancel
intact stop_traffic "I/O had no errors"

# ---- a restart, with reservations ----

kill -STOP "$pathd_pid"
step "a daemon that hangs is reported instead of its last state" 'see "#failed" "not replied" && lacks .card'
kill_pathd
step "a killed daemon is reported" 'see "#stopped"'
start_pathd - <<CONF
[daemon]
allow-unprivileged-status = yes
[reservation]
cluster-id = aabbccccbbaa
node-id = 7
CONF
step "the page reconnects after a restart" 'press Overview && see "[data-map=$map][data-state=ok]"'
step "a reservation key is shown with its node" 'ctl node set --nodes 7=seven && ctl pr join "$map" &&
	press Reservations && see tr "$(query .key node show)7seven"'

# ---- untrusted names ----

markup='<img src=x onerror=alert(1)>'
start_istgt "$work/hostile.img" && end_spawned "$istgt_pid" KILL || exit 1
sed -i "s/TargetAlias .*/TargetAlias \"$markup"$'\xe2\x80\xae'"x\"\n  UnitInquiry \"<b>v\" \"<img src=x>\" \"1\" \"77\"/" "$work/istgt/istgt.conf"
start_istgt_again && attach_target=$istgt_iqn attach "${istgt_ports[0]}" || exit 1
step "a hostile alias is shown as text, without its direction override" 'press Targets && see .alias &&
	is "$(js "return document.querySelector(\".alias\").textContent")" "$markup???x" && lacks img'
step "a hostile vendor and product are shown as text" 'press Overview && press "Details: mpath1" && see dd "<b>v <img src=x>" && lacks "img, b"'
step "a map with a problem moves to the top" 'see "[data-map=mpath0]:first-child" &&
	ctl path fail --force "$(query ".paths[0].name" path list mpath1)" && see "[data-map=mpath1]:first-child"'

# Replaces the description in each result that the page receives from now on.
reword_results() {
	js 'const parse = JSON.parse; JSON.parse = text => parse(text, (key, value) => key === "detail" ? "reworded" : value)'
}
step "a new secret for existing sessions is reported as untested, in any wording" 'press Targets && choose $iqn "Log in" &&
	fill Authentication CHAP && fill "User name" alice && fill Secret another-secret-1 && reword_results && press "Log in" &&
	see dialog "not been tested" && see dialog reworded && press Close'
step "a logout removes the map and the persistent login" 'press Targets && choose $iqn "Log out" &&
	press "Also remove the persistent login, which pathd restores at the next boot" && press "Log out" && dialog_closes &&
	is "$(query "[.sessions[].target]" session list)$(query .records persistent list)" "[\"$istgt_iqn\"][]"'
equals "the page raised no exception and broke no content security rule" "$(page_errors)" ""

# ---- a user outside the group pathd ----

start_cockpit nobody || exit 1
step "with read access, a change is refused with the next step" 'choose mpath1 "Change policy" && press round-robin && press Save &&
	see "dialog .alert" "administrative access" && press Cancel'
end_pathd
start_pathd - </dev/null
step "without access, the page shows the next step and no data" 'see "#denied" "group pathd" && lacks .card'
