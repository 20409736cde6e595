# SPDX-License-Identifier: LGPL-2.1-or-later
# Fixture for cases that call iscsiadm, multipath and multipathd. It installs pathd's front ends in the
# guest as pathd-compat does. With PEER=debian, a case runs against open-iscsi and multipath-tools.
#   $one   a target with one portal and one LUN
#   $two   a target with two portals, $first and $second, and two LUNs
#   $chap  a target with one portal that requires CHAP
. "$(dirname "${BASH_SOURCE[0]}")/guest.sh"
one=iqn.2026-01.org.example:one two=iqn.2026-01.org.example:two chap=iqn.2026-01.org.example:chap
first=10.0.1.2:3260 second=10.0.2.2:3260

by_path() { echo "/dev/disk/by-path/ip-$1-iscsi-$2-lun-0"; } # PORTAL TARGET
session_ids() { iscsiadm -m session | sed -nE "s/^tcp: \[([0-9]+)\] $1,[0-9]+ $2 .*/\1/p"; } # PORTAL TARGET
# Logs in to $two and waits for the map of LUN 0. Sets $wwid.
log_in_two() {
	setup iscsiadm -m node -T $two -l
	setup wait_until 5 test -e "$(by_path $first $two)" -a -e "$(by_path $second $two)"
	wwid=$(/lib/udev/scsi_id -g -u "$(by_path $first $two)")
	setup wait_until 5 has_active "$wwid" 2
	settle
}

network 2
start_udev
lio_disk a0 32
lio_disk a1 16
lio_disk b0 32
lio_disk c0 16
lio_target $one 1 b0
lio_target $chap 1 c0
lio_chap 1 alice secret123456
lio_target $two 2 a0 a1
multipath_conf=$'defaults {\nfind_multipaths yes\nuser_friendly_names no\n}'
if [ "$PEER" = pathd ]; then
	echo "$multipath_conf" >/etc/multipath.conf
	echo InitiatorName=iqn.2026-01.org.example:host >/etc/iscsi/initiatorname.iscsi
	rm -rf /etc/iscsi/nodes /etc/iscsi/send_targets
	mkdir -p /usr/libexec/pathd-compat
	for name in iscsiadm multipath multipathd; do
		ln -s "$scenario_build/tools/$name" /usr/libexec/pathd-compat/$name
		ln -sf /usr/libexec/pathd-compat/$name /usr/sbin/$name
		ln -sf /usr/libexec/pathd-compat/$name /usr/bin/$name
	done
	start_pathd - <"$PATHD_SOURCE/packaging/compat.conf"
	spawn multipathd.log multipathd -d -s
	setup wait_until 10 multipathd show daemon
else
	setup start_iscsid
	setup start_multipathd - <<<"$multipath_conf"
fi
setup iscsiadm -m discovery -t st -p $first
