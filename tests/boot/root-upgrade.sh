#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Upgrades the packages of an earlier commit (build_previous in tests/lib/build.sh) under I/O, on a host whose root is on
# a target with CHAP. Then boots the old initramfs again, and downgrades. That initramfs has the old pathd, or it has
# open-iscsi and multipath-tools, and the old pathd migrates the host.
# Usage: root-upgrade.sh COMMIT --pathd|--open-iscsi
set -u
. "$(dirname "$0")/lib.sh" "${PATHD_TEST_BUILD:-$(dirname "$0")/../../build-test}/release"
boot_arguments=("$0" "$@") packages=$build/previous/$1 initiator=$2
host=iqn.2026-01.org.example:host1 system=iqn.2026-01.org.example:root1 root_device=UUID=$root_uuid

case $initiator in
--pathd) install_debian initramfs-tools busybox zstd ;;
*) install_debian initramfs-tools busybox zstd open-iscsi multipath-tools-boot ;;
esac
leave_network

start_tgtd 2 && start_proxy "${tgt_ports[@]}" || exit 1
mkdir "$root"/root/{old,new}
cp "$packages"/pathd_*.deb "$root/root/old" && cp "$build"/package/pathd_*.deb "$root/root/new" || exit 1
if [ "$initiator" = --pathd ]; then
	cp "$packages"/pathd-initramfs_*.deb "$root/root/old" && cp "$build"/package/pathd-initramfs_*.deb "$root/root/new" || exit 1
	printf '%s\n' "pathd.initiator=$host" pathd.login=host1:secretsecret1@10.0.1.2:{"${proxy_ports[0]}","${proxy_ports[1]}"},$system \
		>"$root/etc/pathd/boot"
else
	in_debian "$root" dpkg --purge pathd-initramfs >&2
	echo "InitiatorName=$host" >"$root/etc/iscsi/initiatorname.iscsi"
	printf 'ISCSI_%s\n' "TARGET_NAME=$system" TARGET_IP=10.0.1.2 "TARGET_PORT=${proxy_ports[0]}" USERNAME=host1 PASSWORD=secretsecret1 \
		>"$root/etc/iscsi/iscsi.initramfs"
	printf '%s\n' 'defaults {' 'find_multipaths greedy' 'no_path_retry queue' '}' \
		'multipaths {' 'multipath {' 'wwid 360000000000000000e00000000010001' 'alias system' '}' '}' >"$root/etc/multipath.conf"
	root_device=/dev/mapper/system-part1 # Debian's initramfs resolves the UUID to a path of the map
fi
check "the initramfs is built" make_initramfs sd_mod || exit
check "the root disk image is created" make_root "$work/root.img" || exit
tgt_target 1 "$system" && tgt_lun 1 1 "$work/root.img" && tgt_chap 1 host1 secretsecret1 || exit 1

boot() {
	power_on "root=$root_device ro ip=10.0.1.21:::255.255.255.0::eth0:none" &&
		guest eval "$(declare -f upgrade_packages downgrade_packages install_packages_of runs_package)"
}
has_two_paths() { guest within 120 eval '[ "$(layers /)" = "part mpath disk disk" ]'; }
is_healthy() { has_two_paths && { guest within 120 pathctl status --check || { guest pathctl status; false; }; }; }
host_state() {
	guest eval 'map_below /; pathctl node show | sed -n 1p; ls /sys/class/iscsi_session /sys/block/dm-*/slaves'
}
logs_in_again() { proxy all reset && guest writes && is_healthy; }
keeps_everything() { # OCCASION PROCEDURE
	local before
	before=$(host_state)
	guest start_verifying
	check "$1 succeeds" guest "$2" || exit
	check "status reports no problem after $1" is_healthy
	equals "$1 keeps the names, sessions and disks" "$(host_state)" "$before"
	intact check "no I/O error and no wrong data during $1" guest stop_verifying
}
reboot_into() { # old|new
	check "the $1 version shuts down" shut_down reboot || exit
	check "it unmounts / cleanly" is_clean "$work/root.img?offset=$root_offset"
	check "the $1 version boots with the old initramfs" boot || exit
	check "the $1 daemon takes over" guest within 120 runs_package "$1"
	check "status reports no problem after that boot" is_healthy
	equals "the root map keeps its name" "$(guest map_below /)" "$root_map"
	equals "no systemd unit has failed" "$(guest systemctl --failed --no-legend)" ""
}
add_second_path() { # the initramfs of open-iscsi logs in to one portal
	local node=(guest iscsiadm -m node -T "$system" -p "10.0.1.2:${proxy_ports[1]}") setting
	"${node[@]}" -o new || return
	for setting in startup=automatic session.auth.{authmethod=CHAP,username=host1,password=secretsecret1}; do
		"${node[@]}" -o update -n "node.${setting%=*}" -v "${setting#*=}" || return
	done
	"${node[@]}" --login && has_two_paths
}

check "the old version boots" boot || exit
if [ "$initiator" = --open-iscsi ]; then
	check "iscsid adds a second path" add_second_path && check "the old version migrates the host" guest pathctl import || exit
fi
check "the old version reports no problem" is_healthy
root_map=$(guest map_below /)
keeps_everything "the upgrade" upgrade_packages
check "both sessions log in again with CHAP after the upgrade" logs_in_again || exit
reboot_into new
check "both sessions log in again with CHAP after that boot" logs_in_again || exit
keeps_everything "the downgrade" downgrade_packages
# The restored database has only the boot logins of the earlier boot, which have expired.
[ "$initiator" != --pathd ] || reboot_into old
check "both sessions log in again with CHAP after the downgrade" logs_in_again || exit
check "the guest powers off" shut_down poweroff
check "the power-off unmounts / cleanly" is_clean "$work/root.img?offset=$root_offset"
