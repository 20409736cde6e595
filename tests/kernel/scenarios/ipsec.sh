#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests IPsec for a portal, with strongSwan on both sides. The target always accepts unencrypted traffic.
# Its firewall counts unencrypted connection attempts and segments that are large enough for a PDU.
. "$(dirname "$0")/../lib.sh" "$@"
needs charon-systemd swanctl

key=a-key-that-both-sides-know
(umask 077 && echo "$key" >/tmp/key && echo "not-$key" >/tmp/wrong-key)

# ---- two IKE daemons ----

declare -A charon vici=([ours]=/run/charon.vici [theirs]=/run/theirs.vici)
for side in ours theirs; do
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
	[ "$1" = ours ] || where=(nsenter --net=/run/netns/tgt)
	rm -f "${vici[$1]}"
	STRONGSWAN_CONF=/tmp/$1.conf spawn "charon-$1.log" "${where[@]}" charon-systemd
	charon[$1]=$spawned
	wait_until 60 test -S "${vici[$1]}" || not_ok "charon starts" "$(tail -1 "$work/charon-$1.log")"
	[ "$1" = ours ] || soon load theirs %any 'dynamic[tcp/3260]' 'dynamic[tcp]' none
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
says() { "${@:2}" >"$work/said" 2>&1; grep -qE -- "$1" "$work/said"; } # PATTERN COMMAND…
soon_says() { wait_until 40 says "$@" || { cat "$work/said"; return 1; }; }
soon() { wait_until 40 "$@" || "$@"; }
session() { # sets $id, $state and $ipsec for the session to $at (default 10.0.1.2)
	local portal
	while read -r id portal state ipsec; do
		[ "$portal" != "${at:-10.0.1.2}:3260" ] || return 0
	done < <(ctl session list --output id,portal,state,ipsec)
	return 1
}
is_out() { session && [[ $state =~ waiting|connecting ]]; }
is_in() { session && echo "$state $ipsec" && [ "$state $ipsec" = "up $1" ] && ctl scsi "$id:0" inquiry; } # true|false: whether IPsec is expected
works() { is_in true; }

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
start_charon theirs
# Use a short timeout only while waiting for a path failure, so that a busy host does not cause one.
path_timeout() { printf '%s\n' '[session]' "path-timeout = $1" '[map]' 'no-path = queue' >"$work/pathd.conf"; }
path_timeout 100000
start_pathd

# ---- an existing session ----

soon ctl portal add 10.0.1.2 >&2
soon ctl login "$iqn" --portal 10.0.1.2 >&2
wait_map 1 60 >&2
at_least "plain text is seen where there is some" "$(plain 1)" 1
fails_with "a name is refused" invalid:storage.example.org ctl ipsec add storage.example.org
fails_with "a link-local address is refused" invalid:fe80::1 ctl ipsec add '[fe80::1]'
refused "a short key is refused" "16.* 255" 1 ctl ipsec add 10.0.1.2 --key-file <(echo 123456789012345)
fails_with "sessions are not cut unasked" 'needs-force:session [0-9]+' ctl ipsec add 10.0.1.2 --key-file /tmp/key
fails_with "without a key daemon the cause is told" ipsec-no-key-daemon \
	ctl ipsec add 10.0.1.2 --key-file /tmp/wrong-key --force
wire -Z
check "a session in plain text is cut" soon is_out
fails_with "a second port of the address is refused" exists ctl ipsec add 10.0.1.2:3261
check "status has the remedy" has_problem ipsec-no-key-daemon "systemctl start strongswan"
fails_with "no ping without a key daemon" ipsec-no-key-daemon ctl ping 10.0.1.2
fails_with "no ping by a mapped address" ipsec-no-key-daemon ctl ping '[::ffff:10.0.1.2]'
refused "no discovery without a key daemon" "charon.vici" 1 ctl portal refresh 10.0.1.2
refused "other programs are kept out, too" "not permitted" 1 bash -c ': <>/dev/tcp/10.0.1.2/3260'
check "other portals are as before" soon ctl ping 10.0.2.2

# ---- keys ----

start_charon ours
check "a wrong key is told" soon has_cause ipsec-key-refused '' ctl ping 10.0.1.2
check "the right key protects the portal" soon ctl ipsec add 10.0.1.2 --key-file /tmp/key
check "the session comes back with IPsec" soon works
check "discovery goes through IPsec" soon ctl portal refresh 10.0.1.2
check "ping goes through IPsec" soon ctl ping 10.0.1.2 --from i1
ctl ping 10.0.1.2 --from mistyped >&2
check "the list shows the portal as protected" says "10.0.1.2:3260 +protected +pathd +1" ctl ipsec list
check "status shows that a portal is protected" says "^ipsec +1 " ctl status
check "session show says so" says IPsec ctl session show "$id"
logins=$(ctl session list --output logins)
swan theirs --rekey --child storage >&2
check "the portal may renew the keys" soon grep -q "outbound CHILD_SA" "$work/charon-ours.log"
soon works >&2
equals "which the session does not notice" "$(ctl session list --output logins)" "$logins"
ctl ipsec add 10.0.1.2 --key-file /tmp/wrong-key >&2
check "a new key is not tried on the keys of a session, however its way is named" soon ctl ping 10.0.1.2 --from i1
soon ctl ipsec add 10.0.1.2 --key-file /tmp/key >&2

# ---- restarts of the IKE daemons and pathd ----

end_charon ours KILL
check "a killed key daemon leaves its keys" soon works
ip xfrm policy flush
check "a connection stays tied to IPsec without any policy" soon works
in_plain=(src 10.0.1.2 dst 10.0.1.0/24 proto tcp dir out)
turned_away() { awk '$1 == "XfrmInTmplMismatch" { print $2 }' /proc/net/xfrm_stat; }
has_turned_away() { [ "$(turned_away)" -gt "$1" ]; }
before=$(turned_away)
in_target ip xfrm policy add "${in_plain[@]}" priority 1
spawn inquiry.log ctl scsi "$id:0" inquiry
check "and takes no answer in plain text" soon has_turned_away "$before"
in_target ip xfrm policy delete "${in_plain[@]}"
wait "$spawned"
soon works >&2
start_charon ours
check "new keys are agreed on after that" soon ctl ping 10.0.1.2
check "and the guard is back" says "action block" ip xfrm policy

kill_pathd
end_charon ours TERM
head -c 64k /dev/urandom >/tmp/data
spawn dd.log dd if=/tmp/data of="/dev/mapper/$map" bs=64k oflag=direct
writer=$spawned
path_timeout 2000
start_pathd
check "the key daemon ends while pathd is away: the session is lost" soon is_out
start_charon ours
check "it is back with the key daemon, from the stored key" soon works
check "a write of that time has waited" wait "$writer" &&
	intact check "and has arrived" cmp -n 64k /tmp/data /tmp/a.img

end_charon theirs KILL
in_target ip xfrm state flush
in_target ip xfrm policy flush
start_charon theirs
check "a portal that has forgotten its keys gets new ones" soon works
path_timeout 100000
ctl reload >&2
equals "kernel plane: nothing went in plain text" "$(plain 1)" 0

# ---- adopting an unencrypted session, left by a crash in `ipsec add` or by the early-boot instance ----

soon works >&2
soon ctl login "$iqn" --portal 10.0.2.2 >&2
kill_pathd
python3 -c 'import sqlite3, sys
with sqlite3.connect(sys.argv[1]) as state:
    state.execute("INSERT INTO ipsec_portals VALUES (?, 3260, NULL)", ["10.0.2.2"])' "$pathd_state/pathd.db"
start_pathd
at=10.0.2.2 session
equals "a session that is found without the guard does not pass for protected" "$ipsec" false
at=10.0.2.2 check "it is cut" soon is_out
soon works >&2
equals "one that is found with the guard is not" "$(ctl session list --output portal,logins | awk '/^10.0.1.2/ { print $2 }')" 0
ctl ipsec remove 10.0.2.2 >&2
at=10.0.2.2 soon is_in false >&2
soon ctl logout "$iqn" --portal 10.0.2.2 --force >&2

# ---- a host name with two addresses, of which only the one without IPsec is reachable ----

printf '%s mixed\n' 10.0.2.2 10.0.9.2 >>/etc/hosts
ctl target add "$iqn" mixed >&2
soon ctl login "$iqn" --portal mixed >&2
fails_with "a session to a name counts for each of its addresses" needs-force ctl ipsec add 10.0.9.2
ctl ipsec add 10.0.9.2 --force >&2
at=mixed session
check "it does not go back to the address without IPsec" soon_says "Network is unreachable|No route to host" ctl session show "$id"
ctl ipsec remove 10.0.9.2 >&2
at=mixed check "until no address needs it" soon is_in false
soon ctl logout "$iqn" --portal mixed --force >&2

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
soon ctl ipsec add 10.0.3.2 --key-file /tmp/key >&2
soon ctl portal add 10.0.3.2 >&2
wire -Z
check "a redirect to a portal without IPsec is refused" soon has_cause ipsec-redirected 10.0.2.2:3260 ctl login "$iqn.moved"
equals "and nothing went there" "$(plain 2)" 0

# ---- IPsec that pathd does not manage ----

fails_with "without key and policy the portal is shut" ipsec-no-policy ctl ipsec add 10.0.2.2
soon load ours 10.0.2.2 'dynamic[tcp]' 'dynamic[tcp/3260]' trap
check "a policy of others is used" soon ctl ping 10.0.2.2
ip xfrm policy add src 10.0.2.2 dst 10.0.2.0/24 dir in priority 1
fails_with "but not where another lets plain text in" ipsec-no-policy ctl ping 10.0.2.2
ip xfrm policy delete src 10.0.2.2 dst 10.0.2.0/24 dir in
check "then a key that is given is ignored" says "not used" ctl ipsec add 10.0.2.2 --key-file /tmp/wrong-key
check "and the list says whose keys they are" says "10.0.2.2:3260 +protected +others" ctl ipsec list
# LIO has no target of that name, so this login status proves that the redirect was followed.
check "a redirect to a portal with IPsec is followed" soon has_cause login-unavailable 0x0301 ctl login "$iqn.moved"
check "to the end" soon ctl login "$iqn" --portal 10.0.3.2
check "a session that was sent on does not vouch for the first portal's keys" soon has_cause ipsec-key-refused '' \
	ctl ipsec add 10.0.3.2 --key-file /tmp/wrong-key
kill_pathd
start_pathd
check "the next daemon knows where it was sent" soon_says "10.0.2.2:3260 +protected +others +1" ctl ipsec list
soon ctl logout "$iqn" --portal 10.0.3.2 --force >&2
check "IPv6 is protected, too" soon ctl ipsec add '[fd00::2]' --key-file /tmp/key
check "and answers" soon ctl ping '[fd00::2]'

# ---- secrets ----

soon_says "10.0.1.2:3260 +protected" ctl support >&2
cp "$work/said" "$work/support.txt"
ctl ipsec list --json >>"$work/support.txt"
check "support has the portals" grep -qE "10.0.1.2:3260 +protected" "$work/support.txt"
equals "the key is in no output, log or file" \
	"$(grep -rlaF "$key" "$work"/{support.txt,pathd.log,charon-ours.log} "$pathd_state" /etc/swanctl)" ""

# ---- the engine data plane ----

ctl logout --all --force >&2
end_pathd
end_charon ours TERM
pathd_options=(--plane engine)
path_timeout 2000
start_pathd
fails_with "engine plane: no login without a key daemon" ipsec-no-key-daemon ctl login "$iqn" --portal 10.0.1.2
start_charon ours
kill -STOP "${charon[ours]}"
spawn ping.log ctl ping 10.0.1.2
asks_charon() { [ "$(grep -c charon.vici /proc/net/unix)" -gt 1 ]; }
wait_until 40 asks_charon
check "a key daemon that hangs holds up nothing else" says "^ipsec " ctl status
kill -CONT "${charon[ours]}"
soon ctl login "$iqn" --portal 10.0.1.2 >&2
check "engine plane: the session has IPsec" soon works
end_charon ours TERM
check "engine plane: it is lost with the key daemon" soon is_out
path_timeout 100000
ctl reload >&2
start_charon ours
check "engine plane: and is back with it" soon works
equals "engine plane: nothing went in plain text" "$(plain 1) $(plain 2)" "0 0"

# ---- removing IPsec ----

fails_with "removing does not cut sessions unasked" needs-force ctl ipsec remove 10.0.1.2
check "IPsec is removed" ctl ipsec remove 10.0.1.2 --force
check "the session goes on without" soon is_in false
at_least "in plain text" "$(plain 1)" 1
equals "nothing of it stays in kernel and key daemon" \
	"$({ ip xfrm policy; swan ours --list-conns; swan ours --list-sas; } | grep -F 10.0.1.2)" ""
soon ctl ping '[fd00::2]' >&2
kill -STOP "${charon[ours]}"
spawn remove.log ctl ipsec remove '[fd00::2]' --json
wait_until 40 asks_charon
equals "the guard stays while a key daemon hangs" "$(ip xfrm policy | grep -A1 -F fd00::2 | grep -c "action block")" 2
end_charon ours KILL
wait "$spawned"
equals "IPsec is not removed without its answer" "$? $(grep -c '"code": 11$' "$work/remove.log")" "1 1" # EAGAIN
check "IPsec is removed after its key daemon was killed" ctl ipsec remove '[fd00::2]'
equals "which leaves no policy either" "$(ip xfrm policy | grep -F fd00::2)" ""
check "but those of other portals" says "dst 10.0.2.2/32 .*dport 3260" ip xfrm policy

end_pathd
spawn pathd.log setpriv --bounding-set -net_admin "$scenario_build/pathd/pathd" --plane engine \
	--config "$work/pathd.conf" --run-dir "$pathd_run" --state-dir "$pathd_state"
pathd_pid=$spawned
check "a daemon without the right says so, and stays away" soon_says CAP_NET_ADMIN ctl ping 10.0.2.2
