#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# dracut module that adds pathd to the initramfs.
# shellcheck disable=SC2154 # dracut sets initdir, moddir and udevdir

check() { require_binaries pathd pathctl kpartx; }
depends() { echo rootfs-block dm network; }
installkernel() {
	hostonly='' instmods iscsi_tcp iscsi_ibft crc32c sd_mod sg dm_multipath dm_round_robin dm_queue_length \
		dm_service_time dm_historical_service_time scsi_dh_alua 8021q
}
install() {
	inst_multiple pathd pathctl /usr/libexec/pathd-boot kpartx cat ip kill ln mkdir rm sed sleep
	inst_multiple -o "$udevdir/kpartx_id"
	inst_rules 11-dm-pathd.rules 56-dm-pathd.rules 59-pathd.rules 11-dm-parts.rules 56-dm-parts.rules \
		60-kpartx.rules 66-kpartx.rules
	inst_hook cmdline 90 "$moddir/pathd-cmdline.sh"
	inst_hook pre-trigger 90 "$moddir/pathd-start.sh"
	inst_hook cleanup 90 "$moddir/pathd-stop.sh"
	dracut_module_included iscsi || inst_script "$moddir/iscsiroot.sh" /sbin/iscsiroot
	/usr/libexec/pathd-boot prepare "$initdir" || { dfatal "pathd: cannot prepare the initramfs; see the errors above"; exit 1; }
}
