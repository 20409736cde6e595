#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# When iscsiadm returns, callers find its session in sysfs. pathd still recognizes that session, and can return it to iscsid.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/services.sh"

adm() { "$scenario_build/tools/iscsiadm" "$@"; }
attributes() { (cd "/sys/class/iscsi_session/session$(kernel_sessions 1)" && eval "cat $*" | xargs); } # PATTERN…
isid() { ctl session list --json | jq -r '[.sessions[].isid] | sort | join(" ")'; }

network 2
start_udev
lio_disk a1 16
lio_target "$iqn" 2 a1
for k in 1 2; do lio_chap $k user secret-123456; done
mkdir -p /etc/pathd/conf.d
cp "$PATHD_SOURCE/packaging/00-compat.conf" /etc/pathd/conf.d/
setpriv --reuid nobody perl -e 'socket(S, 1, 1, 0) && bind(S, pack("S", 1) . "\0/org/kernel/linux/storage/multipathd") && listen(S, 9) && sleep 600' &
wait_until 5 grep -q storage/multipathd /proc/net/unix
check "pathd starts although another user has multipathd's socket" timeout 60 systemctl start pathd.service || exit
kill $!

adm -m iface -I san -o new >&2 && adm -m iface -I san -o update -n iface.net_ifacename -v i1 >&2
adm -m node -T "$iqn" -p 10.0.1.2:3260,1 -I san -o new >&2
adm -m node -T "$iqn" -p 10.0.2.2:3260,2 -o new >&2
for line in auth.{authmethod=CHAP,username=user,password=secret-123456} scan=manual; do
	adm -m node -o update -n "node.session.${line%=*}" -v "${line#*=}"
done
found=0
for _ in {1..6}; do
	adm -m node -p 10.0.2.2 --login >&2
	for scan in /sys/class/scsi_host/host*/scan; do echo 0 0 0 >"$scan"; done
	! compgen -G '/sys/class/scsi_device/*' >&2 || found=$((found + 1))
	settle && adm -m node -p 10.0.2.2 --logout >&2
done
equals "a manual scan directly after the login finds the LUN" $found 6

adm -m node -o update -n node.session.scan -v auto -n node.startup -v automatic
check "both logins succeed" adm -m node --login
equals "sysfs has the record's values, except the secret" "$(attributes tpgt ifacename username password 'device/../iscsi_host/*/netdev')" "1 san user (null) i1"
settle
adm -m node --logout >&2 && ctl login "$iqn" --no-discovery --portal 10.0.1.2 --from i1 >&2 && adm -m node -p 10.0.2.2 --login >&2
equals "the persistent login keeps the iface name" "$(attributes ifacename)" san
check "the map has two paths" wait_map 2 20 || exit

before="$(isid) $(kernel_sessions)"
systemctl stop pathd.service && mv /var/lib/pathd{,.saved} && systemctl start pathd.service
equals "a daemon without a database adopts the sessions with their ISIDs" "$(isid) $(kernel_sessions)" "$before"
systemctl stop pathd.service && rm -r /var/lib/pathd && mv /var/lib/pathd{.saved,} && systemctl start pathd.service

sed -i 's|^iscsid.startup.*|iscsid.startup = /bin/true|' /etc/iscsi/iscsid.conf
mkdir -p /run/lock/iscsi
systemctl start iscsid.service
fault reset on 1
check "alongside iscsid, pathd reconnects its session" wait_until 20 json_matches 0 'any(.sessions[]; .drops > 0) and all(.sessions[]; .state == "up")' ctl session list
equals "the sessions are the same" "$(isid) $(kernel_sessions) $(attributes ifacename)" "$before san"
wait_map 2 20 && settle
check "the revert succeeds" ctl import --revert
check "multipathd has the map" wait_map 2 20
log_on_failure
