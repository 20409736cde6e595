#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Powers off a systemd guest while file systems on maps have unflushed data. One is mounted manually, one is
# on LVM, one is on a mirror of two targets of which one has failed, and one has lost its target and queues
# indefinitely. With the argument "disks", the LUNs of the working target are plain disks; with
# "disks-without-daemon", the daemon has also stopped. With "iser", which needs KERNEL=qemu, the sessions use iSER.
# The script runs three times: on the host, which checks the disks afterwards; as the guest's process 1, to
# set up a minimal systemd system; and as a service in that system.
here=$(dirname "$(readlink -e "${BASH_SOURCE[0]}")")
# shellcheck source=/dev/null
[ "${1:-}" != run ] || . /out/start

# ---- on the host ----

lvm_start=1048576 # offset of the first logical volume, after the LVM metadata

check_after_shutdown() {
	local console=$work/logs/kernel-shutdown/console began ended
	for image in plain.img mirror.img "volume.img?offset=$lvm_start"; do
		check "${image%%.*}: the written data is on the disk" \
			cmp <(debugfs -R 'cat /data' "$work/$image" 2>/dev/null) "$work/data"
		check "${image%%.*}: the file system was unmounted cleanly" eval \
			'! debugfs -R features "$work/$image" 2>/dev/null | grep -q needs_recovery'
	done
	equals "a service can write while it is being stopped" \
		"$(debugfs -R 'cat /last' "$work/plain.img" 2>/dev/null)" "the last word"
	began=$(cat "$work/began")
	ended=$(sed -nE 's/^\[ *([0-9]+)\..*reboot: (Power down|System halted).*/\1/p' "$console")
	echo "# powered off after $((${ended:-9999} - began)) s" >&2
	check "the host powers off" test -n "$ended"
	equals "no systemd unit has timed out" "$(grep -E 'systemd\[1\]: .*[Tt]imed out' "$console")" ""
	[ "$(<"$work/mode")" != iser ] || return 0 # the duration in qemu depends on the load of the host
	# pathd-shutdown waits 10 s for the lost path. A service that hangs costs systemd's timeout of 90 s.
	at_most "time to power off with one target unreachable (s)" $((${ended:-9999} - began)) 60
}
if [ "${PATHD_GUEST:-}" != yes ]; then
	# Use tmpfs, because a target with a slow disk drops connections.
	work=$(mktemp -d /dev/shm/pathd-shutdown.XXXXXX) || exit 1
	trap 'rm -rf "$work"' EXIT
	# shellcheck source=tests/lib/checks.sh
	. "$here/../../lib/checks.sh"
	needs debugfs mdadm
	echo "${1:-maps}" >"$work/mode"
	head -c 2M /dev/urandom >"$work/data"
	# Create the file systems on the host, which is faster.
	truncate -s 16M "$work"/{plain,volume,mirror,lost,lost-half}.img
	check "the file systems are created" eval 'mkfs.ext4 -q "$work/plain.img" && mkfs.ext4 -q "$work/lost.img" &&
		mkfs.ext4 -q "$work/mirror.img" 12m && cp "$work"/{mirror,lost-half}.img &&
		mkfs.ext4 -q -E offset=$lvm_start "$work/volume.img" 12m' || exit
	PATHD_KERNEL_LOGS=$work/logs "$here/../boot" --keep --init --mem 768 --share "$work" "$0" init
	status=$?
	[ $status -ne 0 ] || check_after_shutdown
	if [ $status -eq 1 ] || [ -n "${scenario_failed:-}" ]; then
		tail -n 60 "$work/logs/kernel-shutdown/console" >&2
		[ -z "${PATHD_KERNEL_LOGS:-}" ] || cp -r "$work/logs/." "$PATHD_KERNEL_LOGS"
	fi
	exit $status
fi

# ---- as process 1 ----

if [ "$1" = init ]; then
	# shellcheck source=tests/kernel/systemd.sh
	. "$here/../systemd.sh"
	make_machine
	unit last-word.service <<-UNIT
		[Service]
		Type=oneshot
		RemainAfterExit=yes
		ExecStop=/bin/sh -c "sleep 2; echo the last word >/mnt/plain/last"
	UNIT
	# As pathd(8) describes. shutdown-outage.sh has the default, in virtual time.
	mkdir /etc/systemd/system/pathd-shutdown.service.d
	unit pathd-shutdown.service.d/override.conf <<-UNIT
		[Service]
		ExecStop=
		ExecStop=/usr/libexec/pathd-shutdown 10
	UNIT
	become_systemd "$here/shutdown.sh"
fi

# ---- as a service ----

export PATHD_GUEST_WORK=/run/guest
mkdir -p "$PATHD_GUEST_WORK"
# shellcheck source=tests/kernel/lib.sh
. "$here/../lib.sh"
# shellcheck source=tests/kernel/rdma.sh
. "$here/../rdma.sh"

mode=$(</share/mode)
disk() { # NAME SERIAL
	ln -s "/share/$1.img" /tmp/
	lio_disk "$1" 16
	echo "$2" >"$lio/core/fileio_0/$1/wwn/vpd_unit_serial"
}
find_device() { # SERIAL: sets $device to its map or plain disk
	local link=dm-uuid-mpath
	[[ $mode != disks* || $1 == [ce]* ]] || link=scsi
	device=$(compgen -G "/dev/disk/by-id/$link-?6001405$1*") && [ -b "$device" ]
}
mount_at() { # WHERE DEVICE [OPTION…]
	mkdir -p "/mnt/$1" && mount "${@:3}" "$2" "/mnt/$1"
}
prepare() {
	local adapter=sw0 portal
	if [ "$mode" = iser ]; then adapter=iser; rdma_network 2; else network 2; fi
	disk plain aaaa0001
	disk volume bbbb0002
	disk lost cccc0003
	disk mirror dddd0004
	disk lost-half eeee0005
	lio_target "$iqn" 1 plain volume mirror
	lio_target "$iqn-lost" 2 lost lost-half
	[ "$mode" != iser ] || for portal in "$lio"/iscsi/*/tpgt_*/np/*; do echo 1 >"$portal/iser"; done
	mkdir -p /etc/pathd
	printf '%s\n' '[session]' 'path-timeout = 5s' >/etc/pathd/pathd.conf # the disks are slow
	[[ $mode != disks* ]] ||
		printf '[map 36001405%s00000000000000000]\nuse = no\n' aaaa0001 bbbb0002 dddd0004 >>/etc/pathd/pathd.conf
	check "pathd.service starts" systemctl start pathd.service || return
	{ ctl portal add 10.0.1.2 --adapter $adapter && ctl portal add 10.0.2.2 --adapter $adapter; } >&2
	check "login succeeds" ctl login "$iqn" || return
	check "login to the target that will fail succeeds" ctl login "$iqn-lost" --portal 10.0.2.2 || return
	check_json "the sessions use the adapter $adapter" 0 "all(.sessions[]; .adapter == \"$adapter\")" ctl session list
	check "a LUN is mounted manually" eval 'wait_until 30 find_device aaaa0001 && mount_at plain "$device"' || return
	check "a loop device keeps that file system busy" eval \
		'load_modules loop && truncate -s 1M /mnt/plain/image && losetup --find /mnt/plain/image' || return
	check "an overlay has its layers there" eval 'mkdir /mnt/plain/{lower,upper,work} && mount_at merged none \
		-t overlay -o lowerdir=/mnt/plain/lower,upperdir=/mnt/plain/upper,workdir=/mnt/plain/work' || return
	check "a swap file with a space in its name is active there" eval \
		'head -c 1M /dev/zero >"/mnt/plain/swap 1" && mkswap "/mnt/plain/swap 1" && swapon "/mnt/plain/swap 1"' || return
	# Create the logical volume around the existing file system.
	check "an LVM volume is mounted" eval 'wait_until 30 find_device bbbb0002 &&
		vgcreate -qq --config devices/data_alignment_detection=0 --dataalignment 1m group "$device" &&
		lvcreate -qq -Wn -Zn -n volume -l 100%FREE group && mount_at volume /dev/group/volume' || return
	# Metadata version 1.0 puts the RAID superblock after the file system.
	check "an MD mirror of two LUNs is mounted" eval 'wait_until 30 find_device dddd0004 && half=$device &&
		wait_until 30 find_device eeee0005 && mdadm --create /dev/md0 --run --level=1 --metadata=1.0 \
		--bitmap=none --assume-clean --raid-devices=2 "$half" "$device" && mount_at mirror /dev/md0' || return
	check "a map of the target that will fail is mounted with _netdev" eval \
		'wait_until 30 find_device cccc0003 && mount_at lost "$device" -o _netdev' || return
}
prepare
if [ -n "${scenario_failed:-}" ]; then
	echo 1 >/out/status
else
	sync
	sysctl -q vm.dirty_writeback_centisecs=0 vm.dirty_expire_centisecs=360000
	for directory in plain volume mirror lost; do
		cp /share/data "/mnt/$directory/data"
	done
	systemctl start last-word.service
	[ "$mode" != disks-without-daemon ] || systemctl stop pathd.service
	fault black on 2
	cut -d. -f1 /proc/uptime >/share/began
	echo 0 >/out/status
fi
systemctl --no-block poweroff
