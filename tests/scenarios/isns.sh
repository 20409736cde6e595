#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests iSNS discovery with a real isnsd and with a misbehaving server.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs isnsd isnsadm tgtd tgtadm jq python3

reserve_ports 2 isns_ports || exit 1
server=127.0.0.1:${isns_ports[0]}
host=iqn.2026-01.org.example:host
spelled=iqn.2026-01.org.example:VolA
folded=${spelled,,}
cat >"$work/isnsd.conf" <<CONF
SourceName = iqn.2026-01.org.example:isnsd
BindAddress = $server
ControlSocket = $work/isnsd.sock
PIDFile = $work/isnsd.pid
DefaultDiscoveryDomain = 1
Security = 0
SLPRegister = 0
RegistrationPeriod = 1h
CONF
cat >"$work/isnsadm.conf" <<CONF
SourceName = iqn.2026-01.org.example:array
ServerAddress = $server
ControlSocket = $work/isnsd.sock
Security = 0
CONF
start_isnsd() {
	spawn isnsd.log isnsd -f -4 -c "$work/isnsd.conf"
	isnsd_pid=$spawned
	wait_until 10 listens "${isns_ports[0]}"
}
adm() { isnsadm -c "$work/isnsadm.conf" "$@" >"$work/adm.out"; }
add_array() { # NUMBER TARGETS [PADDING]: with two portals
	adm --register "entity=array$1" "portal=127.0.$1.1:3260" "portal=127.0.$1.2:3260" \
		$(seq -f "target=iqn.2026-01.org.example:array$1.${3:-}vol%g" "$2")
}
add_tgt() { # NAME
	adm --register entity=tgt "target=$1" "portal=127.0.0.1:${tgt_ports[0]}" pg,pgt=1 \
		"portal=127.0.0.1:${tgt_ports[1]}" pg,pgt=1
}
count_targets() { ctl target list --names | wc -l; }
has_targets() { [ "$(count_targets)" = "$1" ]; }
server_field() { ctl isns list --json | jq -r ".servers[0].$1"; }
server_is() { [ "$(server_field state)" = "$1" ]; }
found_by() { ctl target show "$1" --json | jq -r '[.targets[0].mechanisms[] | sub(":.*"; "")] | join(" ")'; }
is_registered() { adm --list nodes && grep -qF "\"$1\"" "$work/adm.out"; }
is_gone() { adm --list nodes && ! grep -qF "\"$1\"" "$work/adm.out"; }

printf one-way-secret >"$work/secret"
chmod 600 "$work/secret"
truncate -s 16M "$work/disk.img"
start_tgtd 2 && tgt_target 1 "$spelled" && tgt_lun 1 1 "$work/disk.img" || exit 1
start_isnsd && add_tgt "$spelled" && add_array 1 15 && add_array 2 15 || exit 1
start_pathd
ctl node set --name "$host" >/dev/null || exit 1

tgt_chap 1 alice one-way-secret
check "a hidden target is added with CHAP credentials" ctl target add "$folded" --hidden --user alice --secret-file "$work/secret"
end_pathd
start_pathd
equals "a hidden target is not listed or counted" "$(count_targets) $(ctl status --json | jq .counts.targets)" "0 0"
equals "target list --all lists a hidden target" "$(ctl target list --all --names) $(found_by "$folded")" "$folded hidden"
fails_with "login to a hidden target fails" target-not-found ctl login "$folded"
refused "target add rejects --hidden with a portal" "ADDRESS.*--hidden" 2 ctl target add "$folded" 127.0.0.1 --hidden

refused "isns add prints the discovered targets" "^$folded: 2 portals" 0 ctl isns add "$server"
equals "all targets are found when they do not fit into one response with their portals" "$(count_targets)" 31
check "this node is registered" is_registered "$host"
equals "an iSNS server is not listed as a portal" "$(ctl portal list --names)$(ctl status --json | jq .counts.portals)" 0
fails_with "portal add rejects the address of an iSNS server" exists ctl portal add "$server"
check_json "portal remove does not remove an iSNS server" 0 'has("unchanged")' ctl portal remove "$server"
check "login to an iSNS target with an upper-case name succeeds" ctl login "$folded"
equals "the login uses both portals" "$(usable_paths "$(maps)")" 2
equals "the login uses the hidden target's credentials" "$(ctl session list --json | jq -r '[.sessions[].auth_source] | join(" ")')" "target target"
ctl logout "$folded" >/dev/null
tgt --op unbind --mode account --tid 1 --user alice

ctl target add "$folded" "127.0.0.1:${tgt_ports[0]}" && ctl portal add "127.0.0.1:${tgt_ports[0]}" >/dev/null
equals "discovery mechanisms are listed in the order SendTargets, iSNS, static" "$(found_by "$folded")" "sendtargets isns static"
ctl portal remove "127.0.0.1:${tgt_ports[0]}" && ctl target remove "$folded" && ctl login "$folded" >/dev/null

# The period is long here, so only a state change notification makes pathd query isnsd.
add_array 3 4
check "an SCN triggers discovery of new targets" wait_until 10 has_targets 35
adm --deregister iscsi-name=iqn.2026-01.org.example:array3.vol1
check "an SCN triggers removal of a deregistered target" wait_until 10 has_targets 34
equals "the SCN listener does not respond to an unknown peer" "$(python3 -c '
import socket, struct, sys
for source in "127.0.0.1", "127.0.0.2":
    with socket.create_connection(("127.0.0.1", sys.argv[1]), source_address=(source, 0)) as call:
        try:
            call.sendall(struct.pack(">6H", 1, 13, 0, 0x4c00, 1, 0))
            print(len(call.recv(16, socket.MSG_WAITALL)), end=" ")
        except OSError:
            print(0, end=" ")' "$(server_field notification_port)")" "16 0 "
for array in 4 5 6 7; do
	add_array $array 10 "$(printf 'x%.0s' {1..170})"
done
check "all targets are found when their names do not fit into one response" wait_until 10 has_targets 74

ctl node set --name "$host-2" >/dev/null
check "a new initiator name is registered" wait_until 10 is_registered "$host-2"
check "the old initiator name is deregistered" wait_until 10 is_gone "$host"
host=$host-2

end_pathd
add_array 8 1
start_pathd
check "a restarted daemon queries the server" wait_until 10 has_targets 75
add_array 9 1
check "a restarted daemon receives SCNs" wait_until 10 has_targets 76

end_spawned "$isnsd_pid" KILL
fails_with "server down: isns refresh fails" "isns-failed:$server" ctl isns refresh
equals "server down: status reports the server" "$(ctl status --json | jq -r '.problems[].what')" "isns $server"
equals "server down: its targets are kept" "$(count_targets)" 76
end_pathd
start_pathd
equals "server down: its targets are kept across a restart" "$(count_targets)" 76
check "server down: login to its targets succeeds" ctl login "$folded"
start_isnsd || exit 1
check "server restarted: pathd reconnects" wait_until 30 server_is ok
check "server restarted: this node is registered again" is_registered "$host"
equals "server restarted: missing targets are kept for a grace period" "$(count_targets)" 76
add_tgt "$folded"
check "server restarted: isns refresh succeeds" ctl isns refresh "$server"
equals "server restarted: isns refresh removes missing targets immediately" "$(count_targets)" 1
ctl logout "$folded" >/dev/null
check "login succeeds after the server reports the name in lower case" ctl login "$folded"

check "isns remove succeeds" ctl isns remove "$server"
check "isns remove deregisters this node" wait_until 10 is_gone "$host"
equals "isns remove keeps the sessions" "$(sessions_up)" 2
check_json "isns remove changes nothing for an unknown server" 0 '.unchanged | contains("127.0.0.1:3205 not found")' ctl isns remove 127.0.0.1
ctl logout "$folded" >/dev/null

adm --deregister entity-id=tgt && add_tgt "$spelled"
mkdir "$work/conf.d"
printf '[isns localhost:%s]\n[login %s]\n' "${isns_ports[0]}" "$folded" >"$work/conf.d/storage.conf"
refused "reload applies [isns HOSTNAME] and [login] sections" "^login $folded at .*: logged in" 0 ctl reload
check_json "a second reload changes nothing" 0 '.changes == []' ctl reload
fails_with "isns remove fails for a server declared in a file" set-by-configuration:conf.d/storage.conf ctl isns remove "localhost:${isns_ports[0]}"
rm "$work/conf.d/storage.conf"
refused "reload removes the server when its file is deleted" "^isns localhost:${isns_ports[0]}: removed" 0 ctl reload

server=127.0.0.1:${isns_ports[1]}
behave() { echo "$*" >"$work/behavior.new" && mv "$work/behavior.new" "$work/behavior"; }
requests() { grep -c "^function $1$" "$work/other.log"; }
has_requests() { [ "$(requests "$1")" -ge "$2" ]; } # FUNCTION N
behave targets 3000
spawn other.log python3 "$(dirname "$0")/isns-server.py" "${isns_ports[1]}" "$work/behavior"
other_pid=$spawned
wait_until 10 listens "${isns_ports[1]}" || exit 1
check "multi-PDU response: isns add succeeds" ctl isns add "$server" --volatile
equals "multi-PDU response: all targets are found" "$(server_field targets)" 3000
behave targets 2
check "the server is queried again within the registration period" wait_until 10 has_targets 2
equals "the periodic query needs no new registration" "$(requests 1)" 1
began=$SECONDS queries=$(requests 5)
check "SCN burst: every notification is acknowledged" python3 -c '
import socket, struct, sys, time
with socket.create_connection(("127.0.0.1", sys.argv[1])) as call:
    for number in range(100):
        call.sendall(struct.pack(">6H", 1, 8, 0, 0x4c00, number, 0))
        assert call.recv(16, socket.MSG_WAITALL)[2:4] == b"\x80\x08"
        time.sleep(0.005)' "$(server_field notification_port)"
at_most "SCN burst: at most one query per second" $(($(requests 5) - queries)) $((SECONDS - began + 3))
kill -USR1 "$other_pid"
behave targets 1
check "this node registers again after the server loses its registration" wait_until 10 has_requests 1 2
check "missing targets are removed after the grace period" wait_until 20 has_targets 1
behave endless
fails_with "isns refresh fails on an endless response" isns-failed:4194304 ctl isns refresh
behave garbage
fails_with "isns refresh fails on a response that is not iSNS" isns-failed:version ctl isns refresh
behave silent
printf '[session]\nlogin-timeout = 1s\n' >"$work/pathd.conf"
ctl reload >/dev/null || exit 1
check_json "isns refresh times out without a response" 1 '.fault | .cause == "isns-failed" and .code == 110' ctl isns refresh
equals "failed queries remove no target" "$(count_targets)" 1
end_pathd
start_pathd
equals "removed and volatile servers are not restored after a restart" "$(ctl isns list --names)" ""
