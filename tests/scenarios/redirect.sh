#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests login redirection: temporary, permanent, over two hops, and in a loop.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs jq python3

scripted_portals=3 start_scripted || exit 1
first=${scripted_ports[0]} second=${scripted_ports[1]} third=${scripted_ports[2]}
start_pathd - <<CONF
[map]
marginal-failures = 0
CONF
check "target add succeeds" ctl target add "$attach_target" "127.0.0.1:$first"

redirect() { # PORT temporary|permanent TO
	scripted portal "$1" redirect_to "127.0.0.1:$3" >/dev/null
	scripted portal "$1" login "redirect-$2" >/dev/null
}
address_is() { [ "$(ctl session list --json | jq -r '.sessions[] | select(.state == "up") | .address')" = "127.0.0.1:$1" ]; }

redirect "$first" temporary "$second"
check "a temporary redirect is followed" ctl login "$attach_target"
check "the session uses the temporary address" address_is "$second"
scripted portal "$first" login normal >/dev/null
scripted reset "$second" >/dev/null
check "a reconnect starts at the original address" wait_until 5 address_is "$first"
ctl logout "$attach_target" >/dev/null

redirect "$first" temporary "$second"
redirect "$second" temporary "$third"
check "two consecutive redirects are followed" ctl login "$attach_target"
check "the session uses the address from the second redirect" address_is "$third"
ctl logout "$attach_target" >/dev/null

redirect "$third" temporary "$first"
fails_with "login fails on a redirect loop" redirect-loop ctl login "$attach_target"
ctl logout "$attach_target" >/dev/null 2>&1
scripted portal "$second" login normal >/dev/null
scripted portal "$third" login normal >/dev/null

redirect "$first" permanent "$second"
check "a permanent redirect is followed" ctl login "$attach_target"
check "the session uses the permanent address" address_is "$second"
scripted portal "$first" login "status 0x0301" >/dev/null
scripted reset "$second" >/dev/null
check "a reconnect uses the permanent address" wait_until 5 address_is "$second"
