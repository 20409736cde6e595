#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A login that is not persistent meets an outage of one portal, or a mistake in the network settings of this host.
set -u
if [ -z "${own_network:-}" ]; then
	exec env own_network=yes unshare --net --mount bash "$0" "$@"
fi
mount -t sysfs sysfs /sys # sysfs shows the interfaces of the network namespace that mounted it
. "$(dirname "$0")/lib.sh" "$1"
needs jq ip nsenter sysctl

spawn network.log unshare --net sleep infinity
holder=$spawned
in_array() { nsenter --net="/proc/$holder/ns/net" "$@"; }
wait_until 5 eval '[ "$(readlink /proc/$holder/ns/net)" != "$(readlink /proc/self/ns/net)" ]' || exit 1
ip link set lo up
for k in 1 2; do
	ip link add "i$k" up type veth peer name "t$k" netns "$holder" && ip address add "10.9.$k.1/24" dev "i$k" &&
		in_array ip address add "10.9.$k.2/24" dev "t$k" && in_array ip link set "t$k" up || exit 1
done
spawn null.log nsenter --net="/proc/$holder/ns/net" "$targets_bin/null-target" --listen=10.9.{1,2}.2:3260 --name "$iqn"
target_pid=$spawned
start_pathd
wait_until 10 ctl portal add 10.9.1.2 || exit 1

portal_2() { in_array ip address "$1" 10.9.2.2/24 dev t2; } # add|del
session_count() { ctl session list --json | jq '.sessions | length'; }
has_two_paths() { has_usable "$(maps)" 2; }

# ---- pathctl ----

portal_2 del
check "the login succeeds through the other portal" ctl login "$iqn"
check_json "the status names the portal in the local subnet, and how to stop the attempts" 0 \
	'.problems | length == 1 and .[0].object == "10.9.2.2:3260" and (.[0].hint | test("pathctl logout"))' ctl status
portal_2 add
check "the second path appears without a command" wait_until 30 has_two_paths
check "the status is ok" wait_until 10 ctl status --check
ctl logout --all >&2

# ---- iscsiadm, with a portal that refuses connections ----

mkdir -p "$work/root/etc/iscsi"
echo 'pathd.engine_logins = Yes' >"$work/root/etc/iscsi/iscsid.conf"
adm() { PATHD_SOCKET=$work/run/pathd.sock PATHD_ISCSI_ROOT=$work/root "$scenario_build/tools/iscsiadm" -m node -T "$iqn" "$@"; }
closed=10.9.1.2:3261
for portal in $closed 10.9.2.2; do adm -p $portal -o new; done >&2
adm --login >&2
equals "iscsiadm: the login reports the failure" $? 4
check "iscsiadm: the status names the portal" wait_until 10 has_problem connection-refused $closed
adm -p $closed --logout >&2
equals "iscsiadm: a logout from that portal stops the attempts" "$(session_count)" 1
adm -p $closed --login >&2
equals "iscsiadm: pathd retries a separate login too" "$(session_count)" 2
adm -p 10.9.2.2 --logout >&2
equals "iscsiadm: the logout of the last session stops the attempts" "$(session_count)" 0
adm -p $closed --login >&2
equals "iscsiadm: a login that fails completely leaves no session" "$(session_count)" 0
check "iscsiadm: it leaves no problem" ctl status --check
check "iscsiadm: the login to the next portal succeeds" adm -p 10.9.2.2 --login
check "iscsiadm: the status names a portal that was tried first" has_problem connection-refused $closed
adm --logout >&2
adm -p 10.9.2.2 --login >&2
equals "iscsiadm: a logout ends the repetition" "$(session_count)" 1
adm --logout >&2
notes=$work/run/pathd.sock.failed-logins
adm -p $closed --login >&2
check "iscsiadm: the failure is noted" touch -d '-2 minutes' "$(compgen -G "$notes/*")"
adm -p 10.9.2.2 --login >&2
equals "iscsiadm: a failure expires after two minutes" "$(session_count) $(ls "$notes")" "1 "
adm --logout >&2
adm -p $closed --login >&2
adm -p $closed -o delete >&2
adm -p 10.9.2.2 --login >&2
equals "iscsiadm: the login of a deleted node record is not repeated" "$(session_count)" 1
adm --logout >&2
adm -p $closed -o new >&2
adm --login >&2
adm -p $closed -o delete >&2
equals "iscsiadm: deleting the node record stops the attempts" "$(session_count)" 1
ctl logout --all >&2

# ---- a frozen target ----

kill -STOP "$target_pid"
equals "a login to a frozen target names the cause" \
	"$(ctl login "$iqn" --portal 10.9.1.2 --login-timeout 500ms --json | jq -r .fault.cause)" target-unresponsive
kill -CONT "$target_pid"

# ---- two interfaces in one subnet, with strict rp_filter ----

ip address flush dev i2 && ip address add 10.9.1.3/24 dev i2
in_array ip -batch - <<IP
address flush dev t1
address flush dev t2
link add switch up type bridge
link set t1 master switch
link set t2 master switch
address add 10.9.1.2/24 dev switch
IP
ip neighbour flush all
for name in all i1 i2; do echo 1 >"/proc/sys/net/ipv4/conf/$name/rp_filter"; done
ctl login "$iqn" --from all >&2
check_json "one subnet: the status names the interface" 0 \
	'[.problems[] | select(.sessions != []) | [.object, .cause]] | index([["i2", "shared-subnet"]]) != null' ctl status
check_json "one subnet: the portal that works is not blamed" 0 'all(.problems[]; .object != "10.9.1.2:3260")' ctl status
advice() { ctl doctor | grep -oP '`\Ksysctl -w [^`]+'; }
check "one subnet: the commands that doctor advises succeed" bash -ec "$(advice || echo false)"
in_array ip neighbour flush all
check "one subnet: the second path appears" wait_until 30 has_two_paths
equals "one subnet: doctor has no further advice" "$(advice)" ""
