#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Two local interfaces and two portals in one subnet give four paths; then one interface is disconnected.
# Runs in a private network namespace, where i0 and i1 are connected to a bridge at the target.
set -u
if [ -z "${own_network:-}" ]; then
	exec env own_network=yes unshare --net --mount bash "$0" "$@"
fi
mount -t sysfs sysfs /sys # sysfs shows the interfaces of the network namespace that mounted it
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd tgtadm fio qemu-io jq ip ss nsenter

# ---- the network ----

spawn network.log unshare --net sleep infinity
network=/proc/$spawned/ns/net
in_target_netns() { nsenter --net="$network" "$@"; }
wait_until 5 eval '[ "$(readlink $network)" != "$(readlink /proc/self/ns/net)" ]' || exit 1
ip link set lo up
in_target_netns ip link set lo up
in_target_netns ip link add br0 type bridge
for i in 0 1; do
	ip link add "i$i" type veth peer name "t$i"
	ip link set "t$i" netns "$spawned"
	in_target_netns ip link set "t$i" master br0 up
	ip addr add "10.9.0.$((i + 1))/24" dev "i$i"
	ip addr add "fd00:9::$((i + 1))/64" dev "i$i" nodad
	ip link set "i$i" up
	in_target_netns ip addr add "10.9.0.1$i/24" dev br0
done
in_target_netns ip link set br0 up
arp_ignore() { echo "$1" >/proc/sys/net/ipv4/conf/all/arp_ignore; }
rp_filter() { echo "$2" >"/proc/sys/net/ipv4/conf/$1/rp_filter"; }
arp_ignore 1
for i in all i0 i1; do rp_filter "$i" 0; done
output_has() { # NAME PATTERN COMMAND…: the output must match; the exit status is ignored
	local name=$1 pattern=$2
	shift 2
	"$@" >"$work/last-output" 2>&1
	check "$name" grep -E -- "$pattern" "$work/last-output"
}
pull() { in_target_netns ip link set "t$1" down; }
plug() { in_target_netns ip link set "t$1" up; }

truncate -s 128M "$work/disk.img"
reserve_tgt_control || exit 1
spawn tgtd.log nsenter --net="$network" tgtd -f -C "$tgt_control" --iscsi portal=10.9.0.10:3260
wait_until 10 tgt --op show --mode sys || exit 1
tgt --op new --mode portal --param portal=10.9.0.11:3260
tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1

# ---- four paths ----

# A loss of carrier must be detected without a timer.
start_pathd - <<CONF
[session]
path-timeout = 10min
command-timeout = 10min
[map]
marginal-failures = 0
CONF
from() { # INTERFACE STATE: print the number of such sessions
	ctl session list --json | jq "[.sessions[] | select(.from == \"$1\" and .state == \"$2\" and (.interface == \"$1\" or .state != \"up\"))] | length"
}
has_from() { [ "$(from "$1" "$2")" = "$3" ]; }
for i in 0 1; do
	check "discovery on portal $i" ctl portal add "10.9.0.1$i"
done
check "login without --from succeeds" ctl login "$iqn" --persistent
equals "login without --from creates one session per portal" "$(sessions_up)" 2
has_sessions_up() { [ "$(sessions_up)" = "$1" ]; }
routed=$(ctl session list --json | jq -r '.sessions[0].interface')
pull "${routed#i}"
check "sessions without --from fail when their route loses its carrier" wait_until 20 has_sessions_up 0
plug "${routed#i}"
check "sessions without --from recover" wait_until 30 has_sessions_up 2
check "login --from all succeeds" ctl login "$iqn" --persistent --from all
equals "login --from all creates four sessions" "$(sessions_up)" 4
equals "two sessions use i0" "$(from i0 up)" 2
equals "two sessions use i1" "$(from i1 up)" 2
equals "each session has a unique ISID" "$(ctl session list --json | jq '[.sessions[].isid] | unique | length')" 4
ip link property add dev i1 altname the-second-storage-network
check "--from accepts an alternative interface name" ctl login "$iqn" --from i0 --from the-second-storage-network
equals "an alternative interface name creates no duplicate session" "$(sessions_up)" 4
map=$(maps)
check "the map has four paths" has_usable "$map" 4
equals "paths show their interfaces" "$(ctl path list --output interface | sort | uniq -c | tr -s ' \n' ' ')" " 1 INTERFACE 2 i0 2 i1 "

# ---- one interface is disconnected ----

check "I/O starts" start_traffic 600
pull 0
check "i0 disconnected: its sessions fail" wait_until 20 has_from i0 up 0
equals "i0 disconnected: the sessions on i1 stay up" "$(from i1 up)" 2
check "i0 disconnected: I/O continues" io_completes
check "i0 disconnected: status reports the interface once" wait_until 20 json_matches 0 \
	'[.problems[] | [.what, .io, (.sessions | length)]] == [["interface i0", "continues", 2]]' ctl status
plug 0
check "i0 reconnected: its sessions recover on i0" wait_until 30 has_from i0 up 2
stop_traffic "no I/O error while i0 fails and recovers"

# ---- a restart, with one interface missing ----

isids() { ctl session list --json | jq -c '[.sessions[] | [.portal, .from, .isid]] | sort'; }
stored=$(isids)
end_pathd
ip link set i1 down
ip link set i1 name other
start_pathd
check "restart without i1: the sessions on i0 are restored" wait_until 20 has_from i0 up 2
equals "restart without i1: the sessions on i1 stay down" "$(from i1 up)" 0
check "restart without i1: status reports the missing interface" wait_until 20 has_problem interface-not-found i1
equals "restart without i1: all sessions keep their ISIDs" "$(isids)" "$stored"
ip link set other name i1
ip link set i1 up
check "the sessions on i1 recover when the interface reappears" wait_until 30 has_from i1 up 2

# ---- errors that must be reported ----

fails_with "login fails on an interface that does not exist" interface-not-found:eth5 \
	ctl login "$iqn" --portal 10.9.0.10 --from eth5
ip link add br1 type bridge
ip link add p0 type veth peer name p1
ip link set p0 master br1
fails_with "login fails on an interface that is a bridge port" 'interface-is-member:p0.*br1' ctl login "$iqn" --portal 10.9.0.10 --from p0
arp_ignore 0
rp_filter i1 1
output_has "doctor warns about arp_ignore for interfaces in one subnet" "^warning: i0: .*i1.*arp_ignore" ctl doctor
output_has "doctor warns about rp_filter for interfaces in one subnet" "^warning: i1: .*i0.*rp_filter" ctl doctor
arp_ignore 1
rp_filter i1 0
# The target may have learned the wrong MAC address while both interfaces answered ARP requests.
in_target_netns ip neighbour flush all

# ---- one portal: the write drain uses the other interface ----

ctl logout "$iqn" --force >/dev/null
ctl logout --persistent-only "$iqn" >/dev/null
check "one portal: login from two interfaces succeeds" ctl login "$iqn" --portal 10.9.0.10 --from i0 --from 10.9.0.2
equals "one portal: there are two sessions" "$(sessions_up)" 2
map=$(maps)
check "one portal: the policy is round-robin" ctl policy set "$map" round-robin
check "one portal: I/O starts" start_traffic 600
drain_logins() { event_count session-reinstated-elsewhere; }
drain_logins_exceed() { [ "$(drain_logins)" -gt "$1" ]; } # N
drain_logins_before=$(drain_logins)
# A loss of carrier closes the connection immediately, so drop its packets until a write is in flight.
has_unacked_write() { ss -Htn state established src 10.9.0.1 | awk '$2 >= 4096 { found = 1 } END { exit !found }'; }
# Each job of fio can be waiting for a response to an earlier request, so each new write has its own client.
write_offset=$((32 << 20))
send_write_unless_one_is_unacked() {
	has_unacked_write && return
	spawn writes.log qemu-io -f raw -c "write $((write_offset += 4096)) 4096" "$(uri "$map")"
	return 1
}
in_target_netns ip link set t0 nomaster
check "one portal: a write on i0 is unacknowledged" wait_until 20 send_write_unless_one_is_unacked
pull 0
in_target_netns ip link set t0 master br0
check "one portal: a path fails when i0 is disconnected" wait_until 20 has_usable "$map" 1
check "one portal: the write drain uses the other interface" wait_until 4 drain_logins_exceed "$drain_logins_before"
check "one portal: I/O continues on the other interface" io_completes
plug 0
stop_traffic "one portal: no I/O error"

# ---- an address moves, an interface is renamed ----

uses_interface() { # FROM INTERFACE
	ctl session list --json | jq -e ".sessions[] | select(.from == \"$1\" and .interface == \"$2\")"
}
check "--from ADDRESS uses the interface that has the address" uses_interface 10.9.0.2 i1
ip addr del 10.9.0.2/24 dev i1
ip addr add 10.9.0.2/24 dev i0
ctl session drop "$(ctl session list --json | jq '.sessions[] | select(.from == "10.9.0.2") | .id')"
check "--from ADDRESS follows the address to another interface" wait_until 30 uses_interface 10.9.0.2 i0
ip link property add dev i1 altname storage1
ip addr add 10.9.0.3/24 dev i1
check "login with a short alternative interface name succeeds" ctl login "$iqn" --portal 10.9.0.11 --from storage1
check "the session shows the interface's primary name" uses_interface storage1 i1
ip link del i1
check "a session fails when its interface is removed" wait_until 20 has_from storage1 up 0
