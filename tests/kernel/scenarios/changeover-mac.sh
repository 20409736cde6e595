#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Two interfaces in one subnet each have a session to the same portal. Their iface records bind them by MAC address.
# The import keeps exactly these sessions.
[ "${KERNEL:-}" = qemu ] || kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs multipathd iscsid
. "$kernel_lib/services.sh"
interfaces_of() { ctl "$1" list --output from | sed 1d | sort | xargs; } # NOUN

network 2
ip address del 10.0.2.1/24 dev i2
ip address add 10.0.1.3/24 dev i2 metric 10
ip -n tgt route add 10.0.1.3/32 dev t2
sysctl -qw net.ipv4.conf.{all,i1,i2}.rp_filter=0
in_target sysctl -qw net.ipv4.conf.{all,t1,t2}.rp_filter=0
start_udev
lio_disk one 16
lio_target "$iqn" 1 one
start_originals <<<$'defaults {\nfind_multipaths yes\n}'
for k in 1 2; do
	iscsiadm -m iface -I "storage$k" -o new
	iscsiadm -m iface -I "storage$k" -o update -n iface.hwaddress -v "$(<"/sys/class/net/i$k/address")"
done >&2
iscsiadm -m discovery -t st -p 10.0.1.2 >&2
iscsiadm -m node -o update -n node.startup -v automatic
check "iscsid logs in" iscsiadm -m node --login
check "multipathd creates a map with two paths" wait_map 2 30 || exit
before=$(kernel_sessions)

check "the import succeeds" ctl import
check "the status is ok" wait_until 20 ctl status --check
equals "the import keeps the set of sessions" "$(kernel_sessions)" "$before"
equals "each session keeps its interface" "$(interfaces_of session)" "i1 i2"
equals "each interface has one persistent login" "$(interfaces_of persistent)" "i1 i2"
log_on_failure
