#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests IPsec for a portal, with strongSwan on both sides. The target always accepts unencrypted traffic.
# Its firewall counts unencrypted connection attempts and segments that are large enough for a PDU.
. "$(dirname "$0")/../lib.sh" "$@"
needs charon-systemd swanctl

key=a-key-that-both-sides-know
(umask 077 && echo "$key" >/tmp/key && echo "not-$key" >/tmp/wrong-key)

# ---- two IKE daemons ----

declare -A charon vici=([initiator]=/run/charon.vici [target]=/run/target.vici)
for side in initiator target; do
	cat >"/tmp/$side.conf" <<-CONF
		charon-systemd {
			load = random nonce openssl kdf kernel-netlink socket-default vici
			threads = 8
			plugins { vici { socket = unix://${vici[$side]} } }
			journal { default = -1 }
			filelog { stderr { default = 1 } }
		}
		swanctl { load = random }
	CONF
done
swan() { STRONGSWAN_CONF=/tmp/$1.conf swanctl "${@:2}" --uri "unix://${vici[$1]}"; } # SIDE ARGUMENT…
start_charon() { # SIDE
	local where=()
	[ "$1" = initiator ] || where=(nsenter --net=/run/netns/tgt)
	rm -f "${vici[$1]}"
	STRONGSWAN_CONF=/tmp/$1.conf spawn "charon-$1.log" "${where[@]}" charon-systemd
	charon[$1]=$spawned
	wait_until 60 test -S "${vici[$1]}" || not_ok "charon starts" "$(tail -1 "$work/charon-$1.log")"
	[ "$1" = initiator ] || eventually load target %any 'dynamic[tcp/3260]' 'dynamic[tcp]' none
}
end_charon() { # SIDE SIGNAL
	kill "-$2" "${charon[$1]}"
	wait "${charon[$1]}" 2>/dev/null
}
load() { # SIDE PEER LOCAL-TRAFFIC REMOTE-TRAFFIC START: configures strongSwan manually
	cat >/tmp/swanctl.conf <<-CONF
		connections { storage {
			version = 2
			remote_addrs = $2
			local { auth = psk }
			remote { auth = psk }
			children { storage {
				mode = transport
				local_ts = $3
				remote_ts = $4
				start_action = $5
			} }
		} }
		secrets { ike { secret = $key } }
	CONF
	swan "$1" --load-all --file /tmp/swanctl.conf >>"$work/swanctl.log" 2>&1
}

# ---- helpers for checks ----

wire() { in_target iptables-legacy -t mangle "$@"; }
plain() { wire -L PREROUTING -nvx | awk -v link="t$1" '$0 ~ " " link " " { sum += $1 } END { print sum + 0 }'; } # K
output_has() { "${@:2}" >"$work/last-output" 2>&1; grep -qE -- "$1" "$work/last-output"; } # PATTERN COMMAND…
eventually_prints() { wait_until 40 output_has "$@" || { cat "$work/last-output"; return 1; }; }
eventually() { wait_until 40 "$@" || "$@"; }
session() { # sets $id, $state and $ipsec for the session to $at (default 10.0.1.2)
	local portal
	while read -r id portal state ipsec; do
		[ "$portal" != "${at:-10.0.1.2}:3260" ] || return 0
	done < <(ctl session list --output id,portal,state,ipsec)
	return 1
}
is_logged_out() { session && [[ $state =~ reconnecting|connecting ]]; }
is_logged_in() { session && echo "$state $ipsec" && [ "$state $ipsec" = "up $1" ] && ctl scsi "$id:0" inquiry; } # true|false: whether IPsec is expected
works() { is_logged_in true; }

load_modules xfrm_user esp4 esp6 gcm ctr seqiv echainiv authenc cbc ghash-generic drbg iptable_mangle xt_policy xt_length
network 3
ip addr add fd00::1/64 dev i1 nodad
ip -n tgt addr add fd00::2/64 dev t1 nodad
{
	echo '*mangle'
	for k in 1 2; do
		for what in --syn '-m length --length 84:'; do
			echo "-A PREROUTING -i t$k -p tcp --dport 3260 $what -m policy --dir in --pol none"
		done
	done
	echo COMMIT
} | in_target iptables-legacy-restore
lio_disk a 64
lio_target "$iqn" 2 a
lio_portal 1 '[fd00::2]'
start_udev
start_charon target
# Use a short timeout only while waiting for a path failure, so that a busy host does not cause one.
path_timeout() { printf '%s\n' '[session]' "path-timeout = $1ms" '[map]' 'no-path = queue' >"$work/pathd.conf"; }
path_timeout 100000
start_pathd

# ---- an existing session ----

eventually ctl portal add 10.0.1.2 >&2
eventually ctl login "$iqn" --portal 10.0.1.2 >&2
wait_map 1 60 >&2
at_least "the firewall counts unencrypted traffic before IPsec is enabled" "$(plain 1)" 1
fails_with "ipsec add rejects a host name" invalid:storage.example.org ctl ipsec add storage.example.org
fails_with "ipsec add rejects a link-local address" invalid:fe80::1 ctl ipsec add '[fe80::1]'
refused "ipsec add rejects a short key" "16.* 255" 1 ctl ipsec add 10.0.1.2 --key-file <(echo 123456789012345)
fails_with "ipsec add needs --force while a session exists" 'needs-force:session [0-9]+' ctl ipsec add 10.0.1.2 --key-file /tmp/key
fails_with "ipsec add reports that no IKE daemon is running" ipsec-no-ike-daemon \
	ctl ipsec add 10.0.1.2 --key-file /tmp/wrong-key --force
wire -Z
check "ipsec add --force disconnects the unencrypted session" eventually is_logged_out
fails_with "ipsec add rejects a second port on the same address" exists ctl ipsec add 10.0.1.2:3261
check "status suggests starting the IKE daemon" has_problem ipsec-no-ike-daemon "systemctl start strongswan"
fails_with "ping fails without an IKE daemon" ipsec-no-ike-daemon ctl ping 10.0.1.2
fails_with "ping to the IPv4-mapped address also fails" ipsec-no-ike-daemon ctl ping '[::ffff:10.0.1.2]'
refused "discovery fails without an IKE daemon" "charon.vici" 1 ctl portal refresh 10.0.1.2
refused "the drop policy also blocks other programs" "not permitted" 1 bash -c ': <>/dev/tcp/10.0.1.2/3260'
check "other portals are unaffected" eventually ctl ping 10.0.2.2

# ---- keys ----

start_charon initiator
check "a wrong pre-shared key is reported" eventually has_cause ipsec-key-rejected '' ctl ping 10.0.1.2
check "ipsec add succeeds with the correct key" eventually ctl ipsec add 10.0.1.2 --key-file /tmp/key
check "the session recovers with IPsec" eventually works
check "discovery succeeds over IPsec" eventually ctl portal refresh 10.0.1.2
check "ping succeeds over IPsec" eventually ctl ping 10.0.1.2 --from i1
ctl ping 10.0.1.2 --from mistyped >&2
check "ipsec list shows the portal as protected" output_has "10.0.1.2:3260 +protected +pathd +1" ctl ipsec list
check "status counts the IPsec portal" output_has "^ipsec +required for 1 " ctl status
check "session show reports IPsec" output_has IPsec ctl session show "$id"
logins=$(ctl session list --output logins)
swan target --rekey --child storage >&2
check "a rekey initiated by the target succeeds" eventually grep -q "outbound CHILD_SA" "$work/charon-initiator.log"
eventually works >&2
equals "the rekey causes no new login" "$(ctl session list --output logins)" "$logins"
ctl ipsec add 10.0.1.2 --key-file /tmp/wrong-key >&2
check "ping --from reuses the session's SA after the pre-shared key changes" eventually ctl ping 10.0.1.2 --from i1
eventually ctl ipsec add 10.0.1.2 --key-file /tmp/key >&2

# ---- restarts of the IKE daemons and pathd ----

end_charon initiator KILL
check "the session still works after the IKE daemon is killed" eventually works
ip xfrm policy flush
check "the connection still uses IPsec after the policies are flushed" eventually works
in_plain=(src 10.0.1.2 dst 10.0.1.0/24 proto tcp dir out)
dropped_by_policy() { awk '$1 == "XfrmInTmplMismatch" { print $2 }' /proc/net/xfrm_stat; }
has_dropped_by_policy() { [ "$(dropped_by_policy)" -gt "$1" ]; }
before=$(dropped_by_policy)
in_target ip xfrm policy add "${in_plain[@]}" priority 1
spawn inquiry.log ctl scsi "$id:0" inquiry
check "the connection drops unencrypted responses" eventually has_dropped_by_policy "$before"
in_target ip xfrm policy delete "${in_plain[@]}"
wait "$spawned"
eventually works >&2
start_charon initiator
check "a new SA is negotiated after the IKE daemon restarts" eventually ctl ping 10.0.1.2
check "the drop policy is reinstalled" output_has "action block" ip xfrm policy

kill_pathd
end_charon initiator TERM
head -c 64k /dev/urandom >/tmp/data
spawn dd.log dd if=/tmp/data of="/dev/mapper/$map" bs=64k oflag=direct
writer=$spawned
path_timeout 2000
start_pathd
check "the session fails if the IKE daemon stops while pathd is not running" eventually is_logged_out
start_charon initiator
check "the session recovers with the stored key when the IKE daemon starts" eventually works
check "a write that was queued during the outage completes" wait "$writer" &&
	intact check "the queued write reaches the target" cmp -n 64k /tmp/data /tmp/a.img

end_charon target KILL
in_target ip xfrm state flush
in_target ip xfrm policy flush
start_charon target
check "a new SA is negotiated after the target loses its SAs" eventually works
path_timeout 100000
ctl reload >&2
equals "kernel data plane: no unencrypted traffic was sent" "$(plain 1)" 0

# ---- adopting an unencrypted session, left by a crash in `ipsec add` or by the early-boot instance ----

eventually works >&2
eventually ctl login "$iqn" --portal 10.0.2.2 >&2
kill_pathd
python3 -c 'import sqlite3, sys
with sqlite3.connect(sys.argv[1]) as state:
    state.execute("INSERT INTO ipsec_portals VALUES (?, 3260, NULL)", ["10.0.2.2"])' "$pathd_state/pathd.db"
start_pathd
at=10.0.2.2 session
equals "an adopted session without an IPsec socket policy is reported as unencrypted" "$ipsec" false
at=10.0.2.2 check "the adopted unencrypted session is disconnected" eventually is_logged_out
eventually works >&2
equals "the adopted IPsec session is not disconnected" "$(ctl session list --output portal,logins | awk '/^10.0.1.2/ { print $2 }')" 0
ctl ipsec remove 10.0.2.2 >&2
at=10.0.2.2 eventually is_logged_in false >&2
eventually ctl logout "$iqn" --portal 10.0.2.2 --force >&2

# ---- a host name with two addresses, of which only the one without IPsec is reachable ----

printf '%s mixed\n' 10.0.2.2 10.0.9.2 >>/etc/hosts
ctl target add "$iqn" mixed >&2
eventually ctl login "$iqn" --portal mixed >&2
fails_with "ipsec add needs --force if a session's host name resolves to the address" needs-force ctl ipsec add 10.0.9.2
ctl ipsec add 10.0.9.2 --force >&2
at=mixed session
check "the session does not fall back to the address without IPsec" eventually_prints "Network is unreachable|No route to host" ctl session show "$id"
ctl ipsec remove 10.0.9.2 >&2
at=mixed check "the session recovers once none of its addresses requires IPsec" eventually is_logged_in false
eventually ctl logout "$iqn" --portal mixed --force >&2

# ---- redirects ----

start_tgtd 3
redirect() { # TID IQN
	local setting
	tgt_target "$1" "$2"
	for setting in RedirectAddress=10.0.2.2 RedirectPort=3260 RedirectReason=Temporary; do
		tgt --op update --mode target --tid "$1" --name "${setting%=*}" --value "${setting#*=}"
	done
	tgt_open "$1"
}
redirect 1 "$iqn.moved"
redirect 2 "$iqn"
eventually ctl ipsec add 10.0.3.2 --key-file /tmp/key >&2
eventually ctl portal add 10.0.3.2 >&2
wire -Z
check "a redirect to a portal without IPsec is refused" eventually has_cause ipsec-redirected 10.0.2.2:3260 ctl login "$iqn.moved"
equals "no unencrypted traffic is sent to the redirect address" "$(plain 2)" 0

# ---- IPsec that pathd does not manage ----

fails_with "ipsec add fails without a key or an existing policy" ipsec-no-policy ctl ipsec add 10.0.2.2
eventually load initiator 10.0.2.2 'dynamic[tcp]' 'dynamic[tcp/3260]' trap
check "an externally managed IPsec policy is used" eventually ctl ping 10.0.2.2
ip xfrm policy add src 10.0.2.2 dst 10.0.2.0/24 dir in priority 1
fails_with "ping fails if another policy accepts unencrypted traffic" ipsec-no-policy ctl ping 10.0.2.2
ip xfrm policy delete src 10.0.2.2 dst 10.0.2.0/24 dir in
check "a key is ignored if an external policy exists" output_has "not used" ctl ipsec add 10.0.2.2 --key-file /tmp/wrong-key
check "ipsec list shows that the keys are managed externally" output_has "10.0.2.2:3260 +protected +external" ctl ipsec list
# LIO has no target of that name, so this login status proves that the redirect was followed.
check "a redirect to a portal with IPsec is followed" eventually has_cause login-unavailable 0x0301 ctl login "$iqn.moved"
check "a redirected login over IPsec succeeds" eventually ctl login "$iqn" --portal 10.0.3.2
check "a redirected session does not hide a wrong key for the original portal" eventually has_cause ipsec-key-rejected '' \
	ctl ipsec add 10.0.3.2 --key-file /tmp/wrong-key
kill_pathd
start_pathd
check "the redirect address is still known after a restart" eventually_prints "10.0.2.2:3260 +protected +external +1" ctl ipsec list
eventually ctl logout "$iqn" --portal 10.0.3.2 --force >&2
check "ipsec add succeeds for an IPv6 portal" eventually ctl ipsec add '[fd00::2]' --key-file /tmp/key
check "ping succeeds over IPsec with IPv6" eventually ctl ping '[fd00::2]'

# ---- secrets ----

eventually_prints "10.0.1.2:3260 +protected" ctl support >&2
cp "$work/last-output" "$work/support.txt"
ctl ipsec list --json >>"$work/support.txt"
check "the support report lists the IPsec portals" grep -qE "10.0.1.2:3260 +protected" "$work/support.txt"
equals "the key appears in no output, log or file" \
	"$(grep -rlaF "$key" "$work"/{support.txt,pathd.log,charon-initiator.log} "$pathd_state" /etc/swanctl)" ""

# ---- the engine data plane ----

ctl logout --all --force >&2
end_pathd
end_charon initiator TERM
pathd_options=(--plane engine)
path_timeout 2000
start_pathd
fails_with "engine: login fails without an IKE daemon" ipsec-no-ike-daemon ctl login "$iqn" --portal 10.0.1.2
start_charon initiator
kill -STOP "${charon[initiator]}"
spawn ping.log ctl ping 10.0.1.2
is_connected_to_charon() { [ "$(grep -c charon.vici /proc/net/unix)" -gt 1 ]; }
wait_until 40 is_connected_to_charon
check "a hung IKE daemon does not block other commands" output_has "^ipsec " ctl status
kill -CONT "${charon[initiator]}"
eventually ctl login "$iqn" --portal 10.0.1.2 >&2
check "engine: the session uses IPsec" eventually works
end_charon initiator TERM
check "engine: the session fails when the IKE daemon stops" eventually is_logged_out
path_timeout 100000
ctl reload >&2
start_charon initiator
check "engine: the session recovers when the IKE daemon starts" eventually works
equals "engine: no unencrypted traffic was sent" "$(plain 1) $(plain 2)" "0 0"

# ---- removing IPsec ----

fails_with "ipsec remove needs --force while a session exists" needs-force ctl ipsec remove 10.0.1.2
check "ipsec remove --force succeeds" ctl ipsec remove 10.0.1.2 --force
check "the session recovers without IPsec" eventually is_logged_in false
at_least "traffic is unencrypted after ipsec remove" "$(plain 1)" 1
equals "ipsec remove leaves nothing in the kernel or the IKE daemon" \
	"$({ ip xfrm policy; swan initiator --list-conns; swan initiator --list-sas; } | grep -F 10.0.1.2)" ""
eventually ctl ping '[fd00::2]' >&2
kill -STOP "${charon[initiator]}"
spawn remove.log ctl ipsec remove '[fd00::2]' --json
wait_until 40 is_connected_to_charon
equals "the drop policy remains while the IKE daemon hangs" "$(ip xfrm policy | grep -A1 -F fd00::2 | grep -c "action block")" 2
end_charon initiator KILL
wait "$spawned"
equals "ipsec remove fails if the IKE daemon exits without replying" "$? $(grep -c '"code": 11$' "$work/remove.log")" "1 1" # EAGAIN
check "ipsec remove succeeds after the IKE daemon was killed" ctl ipsec remove '[fd00::2]'
equals "ipsec remove without an IKE daemon leaves no policy" "$(ip xfrm policy | grep -F fd00::2)" ""
check "the policies of other portals remain" output_has "dst 10.0.2.2/32 .*dport 3260" ip xfrm policy

end_pathd
spawn pathd.log setpriv --bounding-set -net_admin "$scenario_build/pathd/pathd" --plane engine \
	--config "$work/pathd.conf" --run-dir "$pathd_run" --state-dir "$pathd_state"
pathd_pid=$spawned
check "without CAP_NET_ADMIN, ping fails and names the capability" eventually_prints CAP_NET_ADMIN ctl ping 10.0.2.2
