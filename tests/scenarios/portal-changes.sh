#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Targets that report unreachable addresses, or move to another address. Runs in private network and mount namespaces.
set -u
if [ -z "${own_network:-}" ]; then
	exec env own_network=yes unshare --net --mount bash "$0" "$@"
fi
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs ip jq python3 qemu-io tgtd tgtadm

state_is() { [ "$(ctl status --json | jq -r .state)" = "$1" ]; }
restart_pathd() { end_pathd && start_pathd; }

# Packets to any address that is not local are dropped.
ip -batch - <<IP || exit 1
link set lo up
link add near type veth peer name far
link set near up
link set far up
address add 192.0.2.1/24 dev near
neighbour add 192.0.2.254 lladdr 02:00:00:00:00:09 dev near
route add default via 192.0.2.254
address add 198.51.100.2/32 dev lo
address add 198.51.100.3/32 dev lo
IP

# ---- a portal that never responds ----

scripted_portals=2 start_scripted || exit 1
scripted portal "${scripted_ports[1]}" advertise 203.0.113.9:3260 >/dev/null
start_pathd - <<<$'[session]\nlogin-timeout = 10min'
check "dead portal: the login succeeds through the other portal" attach "${scripted_ports[0]}" --persistent
check "dead portal: the status is degraded" state_is degraded
check "dead portal: the hint shows the command" eval \
	'ctl status --json | grep -F "acknowledge $attach_target --portal 203.0.113.9:3260"'
check "dead portal: acknowledge succeeds" ctl acknowledge "$attach_target"
check "dead portal: the status is ok" wait_until 30 state_is ok
check "dead portal: the login's options are changed" ctl login "$attach_target" --persistent-only --queue-depth 64
restart_pathd
check "dead portal: the acknowledgement survives that and a restart" wait_until 30 state_is ok
equals "dead portal: pathd still retries the login" "$(ctl session list --json | jq '.sessions | length')" 2
login_check() { ctl check target "$attach_target" --json | grep -oE 'session-down|logged-in'; }
equals "dead portal: check target skips the acknowledged login" "$(login_check)" logged-in

# ---- a static portal that refuses connections ----

serve_ports() { end_spawned "$scripted_pid" KILL; scripted_portals=0 start_scripted "$@"; }
end_pathd && rm -rf "$work/state" && start_pathd
serve_ports --port 127.0.0.1:3261
ctl target add "$attach_target" 127.0.0.1:3261 127.0.0.1:3262 >/dev/null
for port in 3261 3262; do
	ctl login "$attach_target" --portal "127.0.0.1:$port" --persistent-only
done >/dev/null
restart_pathd
check "refused: the other portal provides a map" wait_until 30 eval 'map=$(maps) && has_usable "$map" 1'
check "refused: the status is degraded" state_is degraded
equals "refused: check target reports the login" "$(login_check)" session-down
check "refused: acknowledge succeeds" ctl acknowledge "$attach_target"
check "refused: the status is ok" wait_until 10 state_is ok
restart_pathd
check "refused: the status is ok after a restart" wait_until 10 state_is ok
equals "refused: check target skips the login" "$(login_check)" logged-in
serve_ports --port 127.0.0.1:3261 --port 127.0.0.1:3262
check "refused: the portal starts to work" wait_until 30 has_usable "$map" 2
serve_ports --port 127.0.0.1:3261
restart_pathd
check "refused: one path returns" wait_until 30 has_usable "$map" 1
equals "refused: a failure after a successful login is reported" "$(login_check)" session-down

serve_at() { # ADDRESS
	end_spawned "$scripted_pid" KILL
	scripted_portals=0 start_scripted --port "$1:3260"
}
start_afresh() { end_pathd && rm -rf "$work/state" && start_pathd; }
stored_portals() { ctl persistent list --json | jq -r '[.records[].portal] | join(" ")'; }
reads() { timeout 60 qemu-io -f raw -c "read 0 4k" "$(uri "$map")"; }

# ---- behind NAT ----

serve_at 198.51.100.2 || exit 1
scripted portal 3260 advertise 172.17.0.2:3260 >/dev/null
start_afresh
check "NAT: discovery succeeds" ctl portal add 198.51.100.2
check "NAT: the login falls back to the discovery address" attach --persistent
check "NAT: the map is readable" reads
restart_pathd
check "NAT: the status is ok after a restart" wait_until 30 state_is ok

# ---- a new address behind the same host name ----

echo "198.51.100.2 nas.example.org" >"$work/hosts"
mount --bind "$work/hosts" /etc/hosts || exit 1
serve_at 198.51.100.2 || exit 1
start_afresh
check "moved: discovery by host name succeeds" ctl portal add nas.example.org
check "moved: the login succeeds" attach --persistent
echo "198.51.100.3 nas.example.org" >"$work/hosts"
serve_at 198.51.100.3 || exit 1
check "moved: a read waits for the new address and succeeds" reads
check "moved: portal refresh succeeds" eval 'wait_until 30 sessions_are_up 1 && ctl portal refresh'
check "moved: an event reports the replacement" wait_until 60 has_event target-portal-replaced
equals "moved: only the new address is stored" "$(stored_portals)" 198.51.100.3:3260
restart_pathd
check "moved: the status is ok after a restart" wait_until 30 state_is ok
check "moved: the map is readable" reads

# ---- the default identifiers of tgt at a new address ----

end_spawned "$scripted_pid" KILL
truncate -s 16M "$work/disk"
printf initiator-secret >"$work/secret"
printf targets-secret-1 >"$work/target-secret"
chmod 600 "$work/secret" "$work/target-secret"
reserve_tgt_control || exit 1
spawn tgtd.log tgtd -f -C "$tgt_control" --iscsi portal=0.0.0.0:3260 # reports the address that was connected to
wait_until 10 tgt --op show --mode sys && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk" &&
	tgt_chap 1 joe initiator-secret && tgt_chap 1 target targets-secret-1 outgoing || exit 1
find_second_address() { # LOGIN-OPTION…
	echo "198.51.100.2 nas.example.org" >"$work/hosts"
	ctl portal add nas.example.org && attach_target=$iqn attach --user joe --secret-file "$work/secret" "$@" || return
	echo "198.51.100.3 nas.example.org" >"$work/hosts"
	ctl portal refresh && wait_until 30 sessions_are_up 2
}
start_afresh
check "one-way CHAP: pathd logs in at the new address" find_second_address
check "one-way CHAP: the status reports the path" has_problem lun-skipped
equals "one-way CHAP: the path is not used" "$(usable_paths "$map")" 1
check "one-way CHAP: a login confirms the address" ctl login "$iqn"
check "one-way CHAP: the path is used" wait_until 30 has_usable "$map" 2
start_afresh
check "mutual CHAP: pathd logs in at the new address" find_second_address --target-secret-file "$work/target-secret"
check "mutual CHAP: the path is used" wait_until 30 has_usable "$map" 2

# ---- a login during the outage of a portal that other sessions use ----

start_afresh
for tid in 2 3; do
	truncate -s 16M "$work/disk$tid"
	tgt_target $tid "$iqn-$tid" && tgt_lun $tid 1 "$work/disk$tid" || exit 1
	ctl target add "$iqn-$tid" 198.51.100.3:3260 198.51.100.2:3260 >/dev/null
done
check "outage: the first target is used through both portals" ctl login "$iqn-2"
ip address delete 198.51.100.2/32 dev lo
check "outage: the login to the second target succeeds" ctl login "$iqn-3"
check "outage: its map is degraded" wait_until 10 eval 'ctl map show mpath1 --json | jq -e ".map.state == \"degraded\""'
ip address add 198.51.100.2/32 dev lo
check "outage: the map gets its second path afterwards" wait_until 60 has_usable mpath1 2
