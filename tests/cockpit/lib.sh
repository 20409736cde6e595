# SPDX-License-Identifier: LGPL-2.1-or-later
# Drives the Cockpit page in headless Chromium, through WebDriver and a real cockpit-ws. Source it after
# targets.sh, in a script that runs under tests/lib/isolate: the page needs the socket /run/pathd/pathd.sock,
# and cockpit-ws gives a session to every client without a login.
#
#   start_browser [WIDTH HEIGHT]  start Chromium
#   start_cockpit [USER]          start cockpit-ws with a session of USER (default: root), and open the page
#   js SCRIPT [ARGUMENT…]         run a function body in the page, and print its result
#   shows SELECTOR [REGEX]        succeed if an element matches, and its text matches REGEX
#   press LABEL                   click a button or link, in the dialog if one is open
#   choose OBJECT LABEL           click an item in the menu of a table row
#   fill LABEL TEXT               type into a field, or choose an option
#   screenshot FILE

cockpit_page=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../tools/cockpit" && pwd)
cockpit_programs=(chromium chromedriver cockpit-bridge /usr/lib/cockpit/cockpit-ws curl jq)
pathd_run=/run/pathd
key_tab=$'\xee\x80\x84' key_enter=$'\xee\x80\x87' key_escape=$'\xee\x80\x8c' key_up=$'\xee\x80\x93' key_down=$'\xee\x80\x95'

webdriver() { # PATH [JSON]: POST the JSON, or GET; print the value of the reply
	curl -sS --noproxy '*' --max-time 120 ${2:+--data-binary "$2"} "$webdriver_url$1" |
		jq -rc '.value | if type == "object" and .error then "\(.message)\n" | halt_error else . end'
}

start_browser() { # [WIDTH HEIGHT]
	local session
	reserve_port || return
	spawn chromedriver.log env HOME="$work" chromedriver --port="$port"
	webdriver_url=http://127.0.0.1:$port
	wait_until 10 listens "$port" || return
	session=$(webdriver /session '{"capabilities": {"alwaysMatch": {"goog:loggingPrefs": {"browser": "SEVERE"},
		"goog:chromeOptions": {"args": ["--headless=new", "--no-sandbox", "--disable-gpu", "--no-proxy-server", "--hide-scrollbars"]}}}}') || return
	webdriver_url+=/session/$(jq -r .sessionId <<<"$session")
	resize "${1:-1280}" "${2:-800}"
}
resize() { # WIDTH HEIGHT [SCALE]
	webdriver /goog/cdp/execute '{"cmd": "Emulation.setDeviceMetricsOverride",
		"params": {"width": '"$1"', "height": '"$2"', "deviceScaleFactor": '"${3:-1}"', "mobile": false}}' >/dev/null
}

start_cockpit() { # [USER]
	local user=${1:-root}
	[ -z "${cockpit_pid:-}" ] || end_spawned "$cockpit_pid"
	mkdir -p /run/share/cockpit && cp -rT "$cockpit_page" /run/share/cockpit/pathd && reserve_port || return
	cp "$scenario_build/tools/pathctl" /run/share/ # the user may have no access to the build directory
	spawn cockpit.log setpriv --reuid "$user" --regid "$(id -g "$user")" --clear-groups \
		env HOME=/run/share PATH="/run/share:$PATH" XDG_DATA_DIRS=/run/share:/usr/share XDG_RUNTIME_DIR="$(mktemp -d)" \
		/usr/lib/cockpit/cockpit-ws --no-tls --address 127.0.0.1 --port "$port" --local-session cockpit-bridge
	cockpit_pid=$spawned cockpit_url=http://127.0.0.1:$port
	wait_until 10 listens "$port" && open_page
}
open_page() { # [PATH]: by default in Cockpit's shell
	webdriver /url '{"url": "'"$cockpit_url${1:-/pathd}"'"}' >/dev/null || return
	[ -n "${1:-}" ] || wait_until 20 enter_frame
}
enter_frame() {
	local frame
	frame=$(js 'return document.querySelector("iframe[name$=\"/pathd\"][data-loaded]")') && [ "$frame" != null ] &&
		webdriver /frame '{"id": '"$frame"'}'
}

js() { webdriver /execute/sync "$(jq -nc --arg script "$1" '{$script, args: $ARGS.positional}' --args "${@:2}")"; }
shows() { # SELECTOR [REGEX]
	[ "$(js 'return [...document.querySelectorAll(arguments[0])].some(e => RegExp(arguments[1]).test(e.textContent))' "$1" "${2:-}")" = true ]
}
lacks() { [ "$(js 'return !document.querySelector(arguments[0])' "$1")" = true ]; } # SELECTOR
# see SELECTOR [REGEX]: wait for an element; on a timeout, print what the page shows instead.
see() { wait_until 5 shows "$@" || { js 'return (document.querySelector("dialog") ?? document.body).innerText'; return 1; }; }
dialog_closes() { wait_until 5 lacks dialog || { js 'return document.querySelector("dialog").innerText'; return 1; }; }

on_element() { # ACTION JSON SCRIPT ARGUMENT: apply a WebDriver action to the element that SCRIPT returns
	local element
	element=$(js "const scope = document.querySelector('dialog') ?? document; $3" "$4") && [ "$element" != null ] || return
	element=${element##*:\"}
	webdriver "/element/${element%%\"*}/$1" "$2" >/dev/null
}
press() { # LABEL
	wait_until 5 on_element click '{}' 'return [...scope.querySelectorAll("button, a, summary, label.choice, .choice strong")]
		.find(e => e.ariaLabel === arguments[0] || e.textContent === arguments[0])' "$1"
}
choose() { press "Actions: $1" && press "$2"; } # OBJECT LABEL
fill() { # LABEL TEXT
	wait_until 5 on_element value "$(jq -nc --arg text "$2" '{$text}')" 'const control = [...scope.querySelectorAll("input, select")]
		.find(e => (e.ariaLabel ?? e.labels[0]?.firstChild.textContent) === arguments[0]); control?.select?.(); return control' "$1"
}
type_keys() { # TEXT: send keys to the element that has the focus
	webdriver /actions "$(jq -nc --arg text "$1" '{actions: [{type: "key", id: "keyboard",
		actions: [$text | split("")[] | {type: ("keyDown", "keyUp"), value: .}]}]}')" >/dev/null
}

set_theme() { # light|dark: as the menu of Cockpit's shell does it
	js 'parent.localStorage.setItem("shell:style", arguments[0]);
		parent.dispatchEvent(new CustomEvent("cockpit-style", { detail: { style: arguments[0] } }))' "$1" >/dev/null
}
screenshot() { webdriver /screenshot | base64 -d >"$1"; } # FILE
# Prints the page's uncaught exceptions and violations of the content security policy.
page_errors() { webdriver /se/log '{"type": "browser"}' | jq -r '.[].message | select(test("^[^ ]*/pathd/"))'; }

# ---- an array on two networks ----

in_array() { nsenter -t "$array_pid" -n "$@"; } # COMMAND…
# Starts tgt with two portals behind each of eth1 and eth2, and logs in to it. It has its own network namespace, so
# that each path has a host interface.
start_array() { # GIB…: the size of each LUN
	local size lun=0 link name network
	iqn=iqn.2026-01.org.example:array1
	ln -s $pathd_run "$work/run" && reserve_tgt_control || return
	spawn tgtd.log unshare --net tgtd -f -C "$tgt_control" --iscsi portal=0.0.0.0:3260
	array_pid=$spawned
	wait_until 10 tgt --op show --mode sys && tgt_target 1 $iqn || return
	for size; do
		truncate -s "${size}G" "$work/$((++lun)).img" && tgt_lun 1 $lun "$work/$lun.img" 512 "a1b2c3d4$((lun + 10))" || return
	done
	for link in eth1:192.0.2 eth2:198.51.100; do
		name=${link%:*} network=${link#*:}
		ip link add "$name" up type veth peer name "$name" netns "$array_pid" && ip address add "$network.1/24" dev "$name" &&
			in_array sh -c "ip address add $network.10/24 dev $name && ip address add $network.11/24 dev $name && ip link set $name up" &&
			ctl portal add "$network.10" >/dev/null && ctl portal add "$network.11" >/dev/null || return
	done
	ctl login $iqn >/dev/null
}

# ---- the kernel data plane ----

# Boots a guest. The control socket and lsblk on the host then lead to that guest.
start_guest() {
	local tests=$cockpit_page/../../tests
	ip tuntap add tap0 mode tap && ip address add 203.0.113.1/24 dev tap0 && ip link set tap0 up || return
	mkdir $pathd_run "$work/bin" && mkfifo "$work/input" && exec {guest_input}<>"$work/input" || return
	spawn guest.log sh -c 'exec "$@" <"$0"' "$work/input" "$tests/kernel/boot" --tap tap0 --input "$tests/cockpit/kernel-guest"
	spawn relay.log socat UNIX-LISTEN:$pathd_run/pathd.sock,fork,backlog=64 TCP:203.0.113.2:9000
	printf '#!/bin/sh\necho "$@" | socat -t 60 - TCP:203.0.113.2:9001\n' >"$work/bin/lsblk" && chmod +x "$work/bin/lsblk" || return
	PATH=$work/bin:$PATH
	in_guest true
}
in_guest() { echo "$1" >&"$guest_input" && wait_until 20 grep -qxF "done $1" "$work/guest.log"; } # COMMAND

# ---- for tests ----

step() { # NAME COMMANDS: later steps build on this one, so a failure ends the test
	check "$1" eval "$2"
	[ -z "${PATHD_TEST_SCREENSHOTS:-}" ] || screenshot "$PATHD_TEST_SCREENSHOTS/$(basename "$0" .sh)-$((++steps + 100)).png"
	[ -z "${scenario_failed:-}" ] || exit 1
}
is() { [ "$1" = "$2" ] || { echo "found '$1', expected '$2'"; return 1; }; }
query() { ctl "${@:2}" --json | jq -rc "$1"; } # FILTER COMMAND…
fits() { # SELECTOR: each such element is visible without sideways scrolling
	is "$(js 'const all = [...document.querySelectorAll(arguments[0])].map(e => e.getBoundingClientRect());
		return all.length > 0 && all.every(box => box.width > 0 && box.left >= 0 && box.right <= innerWidth)' "$1")" true
}
path_in() { see "tr[data-path='$1'][data-state=$2]" "${3:-}"; } # PATH STATE [REGEX]
