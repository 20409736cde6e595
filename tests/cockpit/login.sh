#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Logs in to Cockpit with a password, through PAM, and uses the page with limited and with administrative access.
[ -n "${isolated:-}" ] || exec env isolated=yes "$(dirname "$0")/../lib/isolate" bash "$0" "$@"
. "$(dirname "$0")/../scenarios/lib.sh" "$1"
. "$(dirname "$0")/lib.sh"
needs "${cockpit_programs[@]}" sudo useradd

# The accounts, their login records and the installed page exist only in this test's mount namespace.
password=$(</proc/sys/kernel/random/uuid)
mkdir /run/etc-{upper,work} && mount -t overlay -o lowerdir=/etc,upperdir=/run/etc-upper,workdir=/run/etc-work test /etc || exit 1
for directory in /var/log /var/lib/sudo /usr/local/share; do
	mount -t tmpfs -o mode=755 test $directory || exit 1
done
mkdir /usr/local/share/cockpit && cp -r "$cockpit_page" /usr/local/share/cockpit/pathd && groupadd -f pathd || exit 1
for group in sudo pathd; do
	useradd -m -d /run/test-$group -s /bin/bash -G $group test-$group && chpasswd <<<"test-$group:$password" || exit 1
done
echo "127.0.0.1 localhost $HOSTNAME" >/etc/hosts # sudo resolves the host's name

# Cockpit's own controls are outside the page's frame.
leave_frame() { webdriver /frame '{"id": null}' >/dev/null; }
type_into() { # SELECTOR TEXT
	wait_until 10 on_element value "$(jq -nc --arg text "$2" '{$text}')" 'return document.querySelector(arguments[0])' "$1"
}
log_in() { # USER
	webdriver /goog/cdp/execute '{"cmd": "Network.clearBrowserCookies", "params": {}}' >/dev/null && open_page /pathd &&
		type_into "#login-user-input" "$1" && type_into "#login-password-input" "$password$key_enter" && wait_until 20 enter_frame
}
gain_access() {
	leave_frame && press "Limited access" && type_into "[role=dialog] [type=password]" "$password$key_enter" &&
		see button "Administrative access" && wait_until 5 lacks "[role=dialog]" && enter_frame
}
limit_access() { leave_frame && press "Administrative access" && press "Limit access" && see button "Limited access" && enter_frame; }

start_null --size 16M && reserve_port || exit 1
cockpit_url=http://127.0.0.1:$port
spawn cockpit.log /usr/lib/cockpit/cockpit-ws --no-tls --address 127.0.0.1 --port "$port"
wait_until 10 listens "$port" && start_browser || exit 1

step "with limited access, a stopped daemon is reported" 'log_in test-sudo && see "#stopped"'
step "with limited access, starting the daemon fails with the next step" 'press "Start pathd" && press Start &&
	see "dialog .alert" "administrative access" && press Cancel'
start_pathd
step "with limited access, the page shows the next step and no data" 'see "#denied" "Limited access" && lacks .card'
step "administrative access takes effect on the open page" 'gain_access && see .empty "Add portal"'
step "an administrator creates a map" 'press "Add portal" && fill Address "127.0.0.1:${null_ports[0]}$key_enter" && dialog_closes &&
	press "Log in" && see dialog && press "Log in" && dialog_closes && see "[data-map=mpath0][data-state=ok]"'
step "limiting the access again removes the data" 'limit_access && see "#denied" && lacks .card'
step "a member of the group pathd needs no administrative access" 'log_in test-pathd && choose mpath0 "Change policy" &&
	press weighted-paths && press Save && dialog_closes && is "$(map_field mpath0 policy)" weighted-paths'
equals "the page raised no exception and broke no content security rule" "$(page_errors)" ""
