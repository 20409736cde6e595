#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests IPsec tunnels, their failover, and [ipsec] sections. The target accepts only tunnels.
# Path 1: pathd has the key, and the portal is the tunnel's end. Path 2: the administrator has configured
# a tunnel to a gateway, and the portal 10.9.2.2 is behind it.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs charon-systemd swanctl fio
key=a-key-that-both-sides-know
(umask 077 && echo $key >/tmp/key)
declare -A vici=([host]=/run/charon.vici [array]=/run/array.vici) charon
swan() { STRONGSWAN_CONF=/tmp/$1.conf swanctl "${@:2}" --uri "unix://${vici[$1]}"; }
configure() { # SIDE PEER LOCAL-TRAFFIC REMOTE-TRAFFIC START-ACTION
	printf '%s\n' 'charon-systemd {' 'load = random nonce openssl kdf kernel-netlink socket-default vici' 'install_routes = no' \
		"plugins { vici { socket = unix://${vici[$1]} } }" 'filelog { stderr { default = 1 } }' '}' \
		'swanctl { load = random }' >"/tmp/$1.conf"
	printf '%s\n' 'connections { tunnel {' 'version = 2' 'mobike = no' "remote_addrs = $2" 'local { auth = psk }' 'remote { auth = psk }' \
		'children { tunnel {' 'mode = tunnel' "local_ts = $3" "remote_ts = $4" "start_action = $5" '} } } }' \
		"secrets { ike { secret = $key } }" >"/tmp/$1.swan"
}
load() { swan "$1" --load-all --file "/tmp/$1.swan"; }
start_charon() { # SIDE [PREFIX…]
	STRONGSWAN_CONF=/tmp/$1.conf spawn "charon-$1.log" "${@:2}" charon-systemd
	charon[$1]=$spawned
	wait_until 30 load "$1"
}
recovers() { check "$1: both paths work" wait_until 12 eval 'has_active "$map" 2 && ctl scsi 1:0 inquiry && ctl scsi 2:0 inquiry'; } # STEP
sections() { printf '%s\n' '[ipsec 10.0.1.2]' "key-file = $1" '[ipsec 10.9.2.2]' '[portal 10.0.1.2]' "[login $iqn]"; } # KEY-FILE
reload() { cat >"$work/pathd.conf" && ctl reload; }

load_modules xfrm_user esp4 gcm ctr seqiv echainiv authenc cbc ghash-generic drbg iptable_mangle xt_policy xt_length
network 2
ip -n tgt addr add 10.9.2.2/32 dev lo
ip route add 10.9.2.2 via 10.0.2.2
in_target iptables-legacy -t mangle -A PREROUTING -p tcp --dport 3260 -m policy --dir in --pol none
lio_disk one 64
lio_target "$iqn" 1 one
lio_portal 1 10.9.2.2
configure array %any 10.0.1.2,10.9.2.2 dynamic none
configure host 10.0.2.2 10.0.2.1 10.9.2.2 trap
start_charon array nsenter --net=/run/netns/tgt
start_charon host
start_udev
start_pathd - < <(sections /tmp/key)
check "the configuration alone creates a map with two paths" wait_map 2 12 || exit
equals "one portal has pathd's key, and one an external policy" "$(ctl ipsec list --output state,keys | sed 1d | xargs)" \
	"protected pathd protected external"
equals "both use tunnels" "$(ip xfrm state | grep -o 'mode [a-z]*' | sort -u)" "mode tunnel"
refused "a declared portal cannot be removed" "is declared in" 1 ctl ipsec remove 10.0.1.2 --force
refused "a host name is refused" "requires an IPv4 or IPv6 address" 1 reload <<<'[ipsec array.example.org]'
(umask 077 && echo short >/tmp/short)
refused "a short key is refused" "16 to 255 bytes" 1 reload < <(sections /tmp/short)
nap 15
traffic_iops=2
start_traffic 900
for k in 1 2; do
	fault black on $k
	nap 20
	fault black off $k
	recovers "path $k dropped all packets for 20 s"
	nap 15
done
load host >&2
swan array --rekey --ike tunnel >&2
nap 3
swan array --rekey --child tunnel >&2
nap 5
recovers "swanctl --load-all, then rekeying"
kill "${charon[host]}" && wait "${charon[host]}"
start_charon host
nap 3
recovers "strongSwan restarts"
nap 15
# As during a restart, strongSwan discards the kernel's request for keys because it does not know the tunnel.
swan host --uninstall --child tunnel >&2
swan host --terminate --ike tunnel >&2
ctl scsi 2:0 inquiry >&2
check "a request for keys stays unanswered" eval 'ip xfrm state list dst 10.0.2.2 | grep -q "spi 0x00000000"'
swan host --install --child tunnel >&2
recovers "the tunnel's policy returns"
nap 5
stop_traffic "no I/O error, and all data is verified"
check "the sections are deleted" reload < <(sections /tmp/key | tail -2)
end_pathd && start_pathd
recovers "a restart without the sections"
equals "the target has received no unencrypted segment" "$(in_target iptables-legacy -t mangle -L PREROUTING -nvx | awk '/3260/ { print $1 }')" 0

check "a portal changes to unencrypted traffic" ctl ipsec remove 10.0.1.2 --force
recovers unencrypted
refused "a new section does not disconnect a session" "is logged in to this portal" 1 reload < <(sections /tmp/key)
end_pathd && start_pathd
check_json "a restart does not either, and the status reports the portal" 0 'any(.problems[]; .reason | test("not encrypted"))' ctl status
check "ipsec add --force uses the declared key" ctl ipsec add 10.0.1.2 --force
recovers "encrypted again"
