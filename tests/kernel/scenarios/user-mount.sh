#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Any user can mount a FUSE file system with a source name of its choice, as `sshfs -o fsname=` does. Such a name must
# neither block the daemon during an outage, nor make a volume appear to be mounted.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs jq mkfs.ext4 fusermount3 python3

as_user() { setpriv --reuid 65534 --regid 65534 --clear-groups "$@"; }
user_mount() { # SOURCE
	local point
	point=$(mktemp -d /run/user-mount.XXXXXX) && chown 65534 "$point" || return
	(cd / && as_user /usr/bin/python3 - "$1" "$point") <<'PYTHON'
import os, socket, subprocess, sys
ours, theirs = socket.socketpair()
sys.exit(subprocess.call(["fusermount3", "-o", "fsname=" + sys.argv[1], sys.argv[2]], pass_fds=[theirs.fileno()],
                         env={**os.environ, "_FUSE_COMMFD": str(theirs.fileno())}))
PYTHON
}
# Prints the mount points that the shutdown script would unmount.
shutdown_mounts() {
	bash -c "$(sed '/is-system-running/,$d' "$PATHD_SOURCE/tools/shutdown/pathd-shutdown")"'
		disks=("$device"); scan_devices; echo "${mounts[*]}"'
}
has_exited() { ! kill -0 "$1" 2>/dev/null; } # PID

network 2
start_udev
load_modules ext4 fuse
chmod 666 /dev/fuse
lio_disk one 32
lio_target "$iqn" 2 one
start_pathd
check "the login creates a map" eval 'log_in 2 && wait_map 2 60' || exit
settle
node=/dev/mapper/$map
check "a file system is mounted" eval 'mkfs.ext4 -qE lazy_itable_init=0 "$node" && mount "$node" /mnt && install -d -o 65534 /mnt/home' || exit
mkdir -p /dev/shm && chmod 1777 /dev/shm && as_user ln -s /mnt/home/x /dev/shm/link
for name in /dev/../mnt/home/x /dev/shm/link "$node"; do
	check "a user mounts a file system with the source $name" user_mount "$name" || exit
done
check_json "the volume has only its own mount point" 0 '.volumes[0].mount_points == ["/mnt"]' ctl lun list
equals "the shutdown script finds only that mount point" "$(device=$(basename "$(readlink -f "$node")") shutdown_mounts)" /mnt

umount /mnt && mount "$node" /mnt # removes the directory from the cache
for k in 1 2; do fault refuse on $k; done
as_user touch /mnt/home/file &
writer=$!
check "both paths fail" wait_until 60 has_active "$map" 0
check "the user's write waits" kill -0 $writer
check "the daemon lists the volumes during the outage" ctl lun list --timeout 30s
for k in 1 2; do fault refuse off $k; done
if ! check "I/O resumes after the outage" wait_until 120 has_exited $writer; then
	pathd_pid='' # it cannot be stopped
	exit 1
fi
check "the write has succeeded" wait $writer
umount /mnt
check "the user's mounts do not prevent the logout" ctl logout "$iqn"
