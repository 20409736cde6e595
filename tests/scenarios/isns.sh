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
ctl node set-name "$host" >/dev/null || exit 1

tgt_chap 1 alice one-way-secret
check "a hidden target has the secret" ctl target add "$folded" --hidden --user alice --secret-file "$work/secret"
end_pathd
start_pathd
equals "it is not reported" "$(count_targets) $(ctl status --json | jq .counts.targets)" "0 0"
equals "but to who wants all" "$(ctl target list --all --names) $(found_by "$folded")" "$folded hidden"
fails_with "nobody can log in to it" no-target ctl login "$folded"
refused "it has no portals" "ADDRESS.*--hidden" 2 ctl target add "$folded" 127.0.0.1 --hidden

refused "a server tells its targets" "^$folded: 2 portals" 0 ctl isns add "$server"
equals "more than fit into one answer with their portals" "$(count_targets)" 31
check "this node is registered" is_registered "$host"
equals "it is no portal" "$(ctl portal list --names)$(ctl status --json | jq .counts.portals)" 0
fails_with "and cannot become one" exists ctl portal add "$server"
fails_with "nor be removed as one" no-portal ctl portal remove "$server"
check "a login by what it told, capitals and all" ctl login "$folded"
equals "through both portals" "$(usable_paths "$(maps)")" 2
equals "with the options of the hidden one" "$(ctl session list --json | jq -r '[.sessions[].auth_source] | join(" ")')" "target target"
ctl logout "$folded" >/dev/null
tgt --op unbind --mode account --tid 1 --user alice

ctl target add "$folded" "127.0.0.1:${tgt_ports[0]}" && ctl portal add "127.0.0.1:${tgt_ports[0]}" >/dev/null
equals "SendTargets, then iSNS, then by hand" "$(found_by "$folded")" "sendtargets isns static"
ctl portal remove "127.0.0.1:${tgt_ports[0]}" && ctl target remove "$folded" && ctl login "$folded" >/dev/null

# The period is long here, so only a state change notification makes pathd query isnsd.
add_array 3 4
check "new targets are notified" wait_until 10 has_targets 35
adm --deregister iscsi-name=iqn.2026-01.org.example:array3.vol1
check "and one that has gone" wait_until 10 has_targets 34
equals "a stranger is not heard at that port" "$(python3 -c '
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
check "more names than fit into one answer" wait_until 10 has_targets 74

ctl node set-name "$host-2" >/dev/null
check "another name of this node is registered" wait_until 10 is_registered "$host-2"
check "and the old one is not" wait_until 10 is_gone "$host"
host=$host-2

end_pathd
add_array 8 1
start_pathd
check "the next daemon asks at its start" wait_until 10 has_targets 75
add_array 9 1
check "and is notified at its own port" wait_until 10 has_targets 76

end_spawned "$isnsd_pid" KILL
fails_with "a server that is away" "isns-failed:$server" ctl isns refresh
equals "stands in the status" "$(ctl status --json | jq -r '.problems[].what')" "isns $server"
equals "and takes no target along" "$(count_targets)" 76
end_pathd
start_pathd
equals "nor at a start" "$(count_targets)" 76
check "where they can be logged in to" ctl login "$folded"
start_isnsd || exit 1
check "it is asked until it is back" wait_until 30 server_is ok
check "and this node registered again" is_registered "$host"
equals "targets that it has forgotten get time" "$(count_targets)" 76
add_tgt "$folded"
check "but not from who asks" ctl isns refresh "$server"
equals "who gets what it knows" "$(count_targets)" 1
ctl logout "$folded" >/dev/null
check "a server that folds names spoils no spelling" ctl login "$folded"

check "a server is removed" ctl isns remove "$server"
check "with the registration" wait_until 10 is_gone "$host"
equals "sessions stay" "$(sessions_up)" 2
fails_with "one that never was there" no-isns-server:127.0.0.1:3205 ctl isns remove 127.0.0.1
ctl logout "$folded" >/dev/null

adm --deregister entity-id=tgt && add_tgt "$spelled"
mkdir "$work/conf.d"
printf '[isns localhost:%s]\n[login %s]\n' "${isns_ports[0]}" "$folded" >"$work/conf.d/storage.conf"
refused "a file says a server, by name, and a login" "^login $folded at .*: logged in" 0 ctl reload
check_json "once" 0 '.changes == []' ctl reload
fails_with "no command takes it back" set-elsewhere:conf.d/storage.conf ctl isns remove "localhost:${isns_ports[0]}"
rm "$work/conf.d/storage.conf"
refused "but the file does" "^isns localhost:${isns_ports[0]}: forgotten" 0 ctl reload

server=127.0.0.1:${isns_ports[1]}
behave() { echo "$*" >"$work/manner.new" && mv "$work/manner.new" "$work/manner"; }
requests() { grep -c "^function $1$" "$work/other.log"; }
has_requests() { [ "$(requests "$1")" -ge "$2" ]; } # FUNCTION N
behave targets 3000
spawn other.log python3 "$(dirname "$0")/isns-server.py" "${isns_ports[1]}" "$work/manner"
other_pid=$spawned
wait_until 10 listens "${isns_ports[1]}" || exit 1
check "an answer of many PDUs" ctl isns add "$server" --volatile
equals "is whole" "$(server_field targets)" 3000
behave targets 2
check "within the period it is asked again" wait_until 10 has_targets 2
equals "which renews the registration" "$(requests 1)" 1
began=$SECONDS visits=$(requests 5)
check "a storm of notifications is answered" python3 -c '
import socket, struct, sys, time
with socket.create_connection(("127.0.0.1", sys.argv[1])) as call:
    for number in range(100):
        call.sendall(struct.pack(">6H", 1, 8, 0, 0x4c00, number, 0))
        assert call.recv(16, socket.MSG_WAITALL)[2:4] == b"\x80\x08"
        time.sleep(0.005)' "$(server_field notification_port)"
at_most "with a visit a second" $(($(requests 5) - visits)) $((SECONDS - began + 3))
kill -USR1 "$other_pid"
behave targets 1
check "one that was forgotten is made again" wait_until 10 has_requests 1 2
check "and the time of forgotten targets ends" wait_until 20 has_targets 1
behave endless
fails_with "an answer without end" isns-failed:4194304 ctl isns refresh
behave garbage
fails_with "another protocol" isns-failed:version ctl isns refresh
behave silent
printf '[session]\nlogin-timeout = 1000\nresponse-timeout = 1000\n' >"$work/pathd.conf"
ctl reload >/dev/null || exit 1
check_json "no answer" 1 '.fault | .cause == "isns-failed" and .code == 110' ctl isns refresh
equals "none of them takes a target" "$(count_targets)" 1
end_pathd
start_pathd
equals "what was removed, or volatile, is gone at the next start" "$(ctl isns list --names)" ""
