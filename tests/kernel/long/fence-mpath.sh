#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Follows docs/howto/cluster.md: node a moves from iscsid and multipathd to pathd during verified I/O, and keeps Debian's
# unchanged fence_mpath. Then both nodes change to fence_pathd. Node b has no block device, so it sends the agent's
# commands directly.
export PATHD_KERNEL_SECONDS=${PATHD_KERNEL_SECONDS:-600}
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
. "$kernel_lib/caller-key.sh"
needs fence_mpath multipathd iscsid
. "$kernel_lib/services.sh"
traffic_iops=10

agent() { fence_mpath --action="$1" --plug="$2" --devices="/dev/mapper/$map" --store-path=/run/cluster; } # ACTION KEY
map_b=mpath0
on_b() { map=$map_b on b "$@"; }

# ---- with iscsid and multipathd ----

network 2
start_udev
rm -f /etc/udev/rules.d/*{multipath,mpath,iscsi}*.rules # enable the udev rules of both initiators
udevadm control --reload
lio_disk one 64
lio_target "$iqn" 2 one
PEER=debian
start_iscsid
start_multipathd - <<<$'defaults {\nuser_friendly_names yes\nfind_multipaths no\nreservation_key 0x1\npath_grouping_policy multibus\n}'
check "iscsid logs in" log_in 2
iscsiadm -m node -o update -n node.startup -v automatic
check "multipathd creates a map with two paths" wait_map 2 30 || exit
PEER=pathd
check "the agent unfences node a under multipathd" agent on 1
start_traffic 1800 || not_ok "background I/O starts" "$(tail -1 "$work/fio.log")"

# ---- node a moves to pathd ----

check "import succeeds" ctl import || { cat "$work/check.out" >&2; exit 1; }
ln -sf "$scenario_build/tools/pathd-mpathpersist" /sbin/mpathpersist
check "the import adopts the key" wait_until 10 eval '[ "$(map_field "$map" caller_key)" = 0000000000000001 ]'
check "the agent unfences node a under pathd" agent on 1
check "the key is on both paths" has_registrations host 2
check "the LUN is reserved" eval 'persist -i -r | grep "registrants only"'
check "status is on" agent status 1
check "monitor succeeds" agent monitor 1
start_node b 2
on b attach
check "node b has two paths" on b wait_until 10 has_usable "$map_b" 2 || exit
check "node b registers" on_b persist -o -G -S 2
check "node b can write" engine_write

fault refuse on 2
check "a path fails" wait_until 10 has_active "$map" 1
check "the agent fences node b" agent off 2
fault refuse off 2
check "node a has both paths again" wait_until 10 has_active "$map" 2
check "node b has both paths again" on b wait_until 10 has_usable "$map_b" 2
intact equals "only node a is registered" "$(listed_keys)" "0x1 0x1"
fatal_on_success refused "node b cannot write" "failed" 1 engine_write 35
intact equals "the refused write has not reached the LUN" \
	"$(dd "if=/dev/mapper/$map" bs=4k skip=6144 count=1 iflag=direct status=none | od -An -tu1 -N1 | tr -d ' ')" 34
for k in 1 2; do fault reset on $k; done
check "both sessions log in again after a reset" wait_until 10 eval '[ "$(ctl session list --json | jq "[.sessions[].logins] | add")" -ge 3 ]'
check "I/O continues" io_completes
equals "the sessions keep the registrations that they had under iscsid" "$(listed_keys)" "0x1 0x1"
stop_traffic "no I/O has failed, and all data is verified"

check "node b registers again" on_b persist -o -G -S 2
check "node b fences node a" on_b persist -o -A -T 5 -K 2 -S 1
fatal_on_success refused "node a cannot write" "Invalid exchange" 1 write
exits "status is off after the fence" 2 agent status 1
check "the agent unfences node a again" agent on 1
check "node a can write again" write 50

# ---- both nodes change to fence_pathd ----

cluster_conf() { printf '%s\n' '[reservation]' 'cluster-id = aabbccccbbaa' "node-id = $1"; }
check "node a removes all keys" persist -o -C -K 1
printf '1 a\n2 b\n' | tee /etc/pathd/nodes >"$work/b/nodes"
cluster_conf 1 >>/etc/pathd/pathd.conf
end_node b # the replacement for systemctl would stop it too
systemctl restart pathd.service
start_node b 2
check "node b has its paths" on b wait_until 10 has_usable "$map_b" 2
check "node a has its paths" wait_until 10 has_active "$map" 2
check "node a joins" ctl pr join "$map"
check "node b still writes without a key" engine_write
end_node b
settings=$(cluster_conf 2) start_node b 2
join_disk one b
check "fence_pathd fences node b" "$scenario_build/tools/fence_pathd" --action=off --plug=b --luns="$shared"
fatal_on_success refused "node b cannot write after that fence" "failed" 1 engine_write
check "node a writes with its new key" write 50
end_node b
log_on_failure
