#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Guest side of tests/bench/commands. Prints lines "sample NAME instructions=N"; see cost.py.
# Usage: commands.sh TARGETS LUNS-PER-TARGET
. "$PATHD_SOURCE/tests/kernel/lib.sh"
. "$PATHD_SOURCE/tests/bench/kernel/backstores.sh"
targets=$1 luns=$2 target=${iqn}0

cost() { python3 "$PATHD_SOURCE/tests/bench/kernel/cost.py" "$@"; }
pathd_cost() { [ "$PEER" != pathd ] || cost "$@"; }
has_all_paths() { [ "$(dmsetup status --target multipath | grep -oE '[0-9]+:[0-9]+ A ' | wc -l)" = $((2 * targets * luns)) ]; }
wait_for_paths() {
	check "all maps have their paths" wait_until 300 has_all_paths || exit
	settle 300
	nap 20 # the daemons repeat some checks soon after a login
}
# The guest reads the build directory from the host, which is slower than its own files and its page cache.
install_programs() {
	mkdir -p /usr/libexec/pathd-compat
	cp "$scenario_build"/tools/{iscsiadm,multipath,multipathd} /usr/libexec/pathd-compat/ &&
		ln -sf /usr/libexec/pathd-compat/{iscsiadm,multipath,multipathd} /usr/sbin/ &&
		ln -sf /usr/libexec/pathd-compat/iscsiadm /usr/bin/ &&
		cp --remove-destination "$scenario_build"/tools/{pathctl,pathd-metrics,fence_pathd} /usr/sbin/ &&
		cp --remove-destination "$scenario_build/tools/pathd-mpathpersist" /usr/sbin/mpathpersist
}
start_daemons() {
	if [ "$PEER" = pathd ]; then
		install_programs && start_pathd - < <(cat "$PATHD_SOURCE"/packaging/{00-compat,compat}.conf) && iscsiadm --sync
	else
		start_iscsid
	fi && start_multipathd
}

# The rules of sg3-utils-udev start 18 processes for each path, which would hide everything else.
mkdir -p /etc/udev/rules.d /run/lock/iscsi
touch /etc/udev/rules.d/{55-scsi-sg3_id,58-scsi-sg3_symlink}.rules
start_udev
network 2
load_modules sd_mod sg iscsi_tcp dm-multipath dm-round-robin dm-service-time dm-queue-length
create_backstores $((targets * luns)) 16
for ((i = 0; i < targets; i++)); do
	lio_target "$iqn$i" 2 "${backstores[@]:i * luns:luns}"
done
check "the daemons start" start_daemons || exit
cost change iscsiadm-first-discovery iscsiadm -m discovery -t st -p 10.0.1.2
cost change iscsiadm-login-all iscsiadm -m node -L all
wait_for_paths
map=$(dmsetup info -c --noheadings -o name -u "mpath-$(lio_wwid "${backstores[0]}")" 2>/dev/null ||
	pathctl map show "$(lio_wwid "${backstores[0]}")" --json | jq -r .map.name)
disk=$(dmsetup deps -o blkdevname "$map" | grep -oE 'sd[a-z]+' | head -1)

cost query multipathd-show-daemon multipathd show daemon
cost query multipathd-show-status multipathd show status
cost query multipathd-show-maps multipathd show maps
cost query multipathd-show-paths multipathd show paths
cost query multipathd-show-map multipathd show map "$map" json
cost query multipathd-show-topology multipathd show topology
cost query multipathd-show-json multipathd show maps json
cost query multipath-list multipath -ll
cost query multipath-list-map multipath -ll "$map"
cost query multipath-check-path multipath -c "/dev/$disk"
cost query iscsiadm-sessions iscsiadm -m session
cost query iscsiadm-session-details iscsiadm -m session -P 3
cost query iscsiadm-nodes iscsiadm -m node
cost query iscsiadm-node iscsiadm -m node -T "$target"
cost query iscsiadm-new iscsiadm -m node -T "${iqn}new" -p 10.0.1.2 -o new
cost query iscsiadm-update iscsiadm -m node -T "${iqn}new" -o update -n node.session.queue_depth -v 64
cost change iscsiadm-delete iscsiadm -m node -T "${iqn}new" -o delete
cost query iscsiadm-discovery iscsiadm -m discovery -t st -p 10.0.1.2
cost query mpathpersist-read-keys mpathpersist --in --read-keys "/dev/mapper/$map"
pathd_cost query pathctl-status pathctl status
pathd_cost query pathctl-map-list pathctl map list
pathd_cost query pathctl-path-list pathctl path list
pathd_cost query pathctl-session-list pathctl session list
pathd_cost query pathctl-target-list pathctl target list
pathd_cost query pathctl-map-show pathctl map show "$map"
pathd_cost query pathctl-map-show-all pathctl map show
pathd_cost query pathctl-pr-keys pathctl pr keys "$map"
pathd_cost query pathctl-history pathctl history
pathd_cost query pathctl-reload pathctl reload
pathd_cost query pathctl-start pathctl --version
pathd_cost query metrics pathd-metrics
pathd_cost calls api-list-maps "$pathd_run/pathd.sock" ListMaps
pathd_cost calls cockpit-first-load "$pathd_run/pathd.sock" GetStatus ListMaps ListPaths ListSessions GetStats

pathd_cost change pathctl-policy-set pathctl policy set "$map" round-robin
# A periodic check of all paths can coincide with a short change, so the least of three results counts.
for _ in 1 2 3; do
	cost change multipathd-resize multipathd resize map "$map"
	nap 2 # pathd delays a probe that follows another within a second
	cost change iscsiadm-rescan iscsiadm -m node -T "$target" -R
	nap 2
	cost change multipath-flush multipath -f "$map"
	cost change multipath-create multipath "/dev/$disk"
	nap 2
done
cost change iscsiadm-logout iscsiadm -m node -T "$target" -u
nap 10
cost change iscsiadm-login iscsiadm -m node -T "$target" -l
wait_for_paths

# ---- the fence agent, on a cluster with one node and one shared LUN ----

if [ "$PEER" = pathd ]; then
	pathctl node set --cluster-id aabbccccbbaa --node-id 1 --nodes 1=a >&2
	agent=(fence_pathd --plug=a --luns="$(lio_wwid "${backstores[0]}")")
else
	printf '%s\n' 'defaults {' 'reservation_key 0x1' '}' >>/etc/multipath.conf
	multipathd reconfigure >&2
	wait_for_paths
	agent=(fence_mpath --plug=1 --devices="/dev/mapper/$map" --store-path=/run/cluster)
fi
cost change fence-agent-on "${agent[@]}" --action=on
cost query fence-agent-status "${agent[@]}" --action=status
cost query fence-agent-monitor "${agent[@]}" --action=monitor
