#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The storage interfaces are in a VRF, so a portal is reachable only from a socket that is bound to one of them.
# A container, which has no such interface, then reaches pathd through the script of docs/howto/platforms.md.
. "$(dirname "$0")/../lib.sh" "$@"

bindings() { ctl session list --json | jq -r '[.sessions[].from] | sort | join(" ")'; }
portal_states() { ctl portal list --json | jq -r '[.portals[] | "\(.from):\(.state)"] | sort | join(" ")'; }

network 2
load_modules vrf
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
ip -batch - <<<$'link add san type vrf table 10\nlink set san up\nlink set i1 master san\nlink set i2 master san'
start_pathd - <<<$'[portal 10.0.2.2]\nfrom = i2'

refused "a discovery without a binding fails" unreachable 1 ctl portal add 10.0.1.2
refused "a discovery needs one interface" "one interface" 1 ctl portal add 10.0.1.2 --from all
check "a bound discovery succeeds" ctl portal add 10.0.1.2 --from i1
check "the login succeeds" ctl login "$iqn"
equals "each session has the interface of its portal" "$(bindings)" "i1 i2"
check "a map with two paths is created" wait_map 2 6 || exit
fault reset on 1
check "a path fails" wait_until 3 eval 'ctl events --past | grep "up -> down"'
check "it returns" wait_until 3 has_active "$map" 2
settle
check "the logout succeeds" ctl logout "$iqn"
end_pathd
start_pathd
check "the portals can be refreshed after a restart" ctl portal refresh
equals "they have kept their bindings" "$(portal_states)" "i1:ok i2:ok"
ctl portal remove 10.0.1.2

# ---- iscsiadm, from a container ----

ln -sf "$scenario_build/tools/iscsiadm" /usr/sbin/iscsiadm
mkdir -p /host
grep -A1 -x '#!/bin/sh' "$PATHD_SOURCE/docs/howto/platforms.md" >/usr/local/bin/iscsiadm
chmod +x /usr/local/bin/iscsiadm
in_container() { # COMMAND…
	unshare --mount --net sh -c 'mount --rbind / /host && mount -t tmpfs run /run && exec "$@"' - "$@"
}
adm() { in_container /usr/local/bin/iscsiadm "$@"; }
for k in 1 2; do
	adm -m iface -I if$k -o new >/dev/null
	adm -m iface -I if$k -o update -n iface.net_ifacename -v i$k >/dev/null
done
check "without the script, the container cannot reach pathd" eval '! in_container /usr/sbin/iscsiadm -m discovery -t st -p 10.0.1.2 -I if1'
check "iscsiadm discovers through the iface that reaches the portal" adm -m discovery -t st -p 10.0.1.2 -I default -I if1
check "iscsiadm logs in" adm -m node -T "$iqn" -p 10.0.1.2 -I if1 --login
equals "that session is bound" "$(bindings)" i1
