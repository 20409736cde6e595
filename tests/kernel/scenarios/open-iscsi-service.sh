#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# After `pathctl import --keep-iscsid`, the commands of open-iscsi.service work as they do under multipathd: they never log
# out below a file system, and a restart of the service restores the map. PEER=debian skips the import.
[ "${KERNEL:-}" = qemu ] || kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs multipathd iscsid
. "$kernel_lib/services.sh"
stop_service() { /lib/open-iscsi/umountiscsi.sh && /lib/open-iscsi/logout-all.sh; }

network 2
start_udev
load_modules ext4
lio_disk one 16
lio_target "$iqn" 2 one
start_originals <<<$'defaults {\nfind_multipaths yes\nuser_friendly_names yes\n}'
echo "$iscsid_pid" >/run/iscsid.pid
PEER=debian check "iscsid logs in" log_in 2
iscsiadm -m node -o update -n node.startup -v automatic
check "multipathd creates a map" wait_map 2 30 || exit
mkfs.ext4 -q /dev/mapper/mpatha
mkdir -p /run/systemd/units "$work/mnt"
ln -s none /run/systemd/units/invocation:open-iscsi.service
[ "$PEER" = debian ] || check "import --keep-iscsid succeeds" ctl import --keep-iscsid

for disks in adopted new; do
	check "$disks disks: the map is mounted" mount /dev/mapper/mpatha "$work/mnt" || exit
	settle
	[ "$PEER" = debian ] || check "$disks disks: the status is ok" wait_until 10 ctl status --check
	exec {file}>"$work/mnt/file"
	echo $disks >&$file
	check "$disks disks: the stop fails while a file is open" eval '! stop_service'
	intact check "$disks disks: the map keeps both paths" has_active mpatha 2
	exec {file}>&-
	check "$disks disks: the stop succeeds" stop_service
	intact equals "$disks disks: no mount, map or session is left" "$(grep mpatha /proc/mounts)$(ls /dev/mapper)$(kernel_sessions)" control
	check "$disks disks: the start logs in" iscsiadm -m node --loginall=automatic
	check "$disks disks: the map returns" wait_map 2 30
	intact equals "$disks disks: the file was written" "$(debugfs -R 'cat file' /dev/mapper/mpatha 2>/dev/null)" $disks
done
log_on_failure
