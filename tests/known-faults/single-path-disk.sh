#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: a LUN has one path, and multipath.conf has `find_multipaths yes`. Ansible, Pacemaker's iscsi
# agent, csi-lib-iscsi, Longhorn and os-brick log in and then use the /dev/disk/by-path link directly.
# Right result: the disk can be formatted and mounted through that link, without any pathd setting.
. "$(dirname "$0")/lib/front-ends.sh"
fails_today format-and-mount=1

setup iscsiadm -m node -T $one -l
disk=$(by_path $first $one)
setup wait_until 5 test -e "$disk"
within 10 find_map 1 # gives the daemon time to claim the disk
settle
expect_success format-and-mount eval 'mkfs.ext4 -qF "$disk" && mount "$disk" /mnt && umount /mnt'
finish
