#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A container host with the kernel data plane; see tests/lib/container-host.sh.
# Usage: container-host-kernel.sh VOLUMES VOLUMES-UNDER-FAULTS [FAULT...]
kernel_memory=1024
[ "${kernel_cpus:-1}" != 1 ] || kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs iscsid
plane=kernel volumes=$1 fault_volumes=$2
. "$PATHD_SOURCE/tests/lib/container-host.sh"

network 2
# These rules start several programs for each disk. udev still probes the maps, and so competes with a detach.
mkdir -p /etc/udev/rules.d
for rule in 55-scsi-sg3_id 60-persistent-storage 80-drivers; do ln -s /dev/null /etc/udev/rules.d/$rule.rules; done
load_modules sd_mod
start_udev
for k in 1 2; do ip -n tgt address add "10.0.$k.3/24" dev "t$k"; done
single_portals=(10.0.{1,2}.2:3260) shared_portals=(10.0.{1,2}.3:3260)
start_null single.log "${single_portals[@]/#/--listen=}" "${single_options[@]}" || exit
array_pids=("$spawned")
start_null shared.log "${shared_portals[@]/#/--listen=}" "${shared_options[@]}" || exit
array_pids+=("$spawned")
mkdir /run/groups && mount -t cgroup2 none /run/groups && echo +pids >/run/groups/cgroup.subtree_control &&
	mkdir /run/groups/limited && echo 1 >/run/groups/limited/pids.max || exit

# iscsid and its callers have their own node records, as in a container.
unshare --mount sleep infinity &
wait_until 10 test ! "/proc/$!/ns/mnt" -ef /proc/self/ns/mnt || exit
in_image="nsenter --mount=/proc/$!/ns/mnt"
mkdir -p "$work/image" /run/lock/iscsi
echo InitiatorName=iqn.2026-01.org.example:image >"$work/image/initiatorname.iscsi"
sed 's|^iscsid.startup.*|iscsid.startup = /bin/true|' /etc/iscsi/iscsid.conf >"$work/image/iscsid.conf"
load_modules iscsi_tcp
$in_image mount --bind "$work/image" /etc/iscsi || exit
# shellcheck disable=SC2086 # a command with its arguments
spawn iscsid.log $in_image setsid iscsid -f
wait_until 10 grep -q ISCSIADM_ABSTRACT /proc/net/unix || exit
export IMAGE_ISCSIADM="$in_image /sbin/iscsiadm"

path_fault() { fault "$@"; }
forbid_threads() {
	local group=/run/groups
	[ "$1" = off ] || group+=/limited
	echo "$pathd_pid" >$group/cgroup.procs
}
count_devices() { set -- /sys/block/{sd,dm-}* /sys/class/iscsi_session/*; echo $#; } # and sessions

run_container_host "${@:3}"
