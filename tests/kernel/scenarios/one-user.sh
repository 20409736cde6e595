#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that a LUN has only one user. pathd creates no map while the LUN is in use through another disk,
# hides additional disks of a mapped LUN from other programs, and reports conflicting services that appear
# later. A logout leaves nothing behind, even while other programs probe the map.
. "$(dirname "$0")/../lib.sh" "$@"
needs iscsid
in_kernel() { dmsetup ls --target multipath | grep -c '('; } # prints the number of maps

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one

# ---- iscsid's disk is mounted ----

load_modules ext4
start_iscsid
by_iscsid() { # PATH
	iscsiadm -m discovery -t st -p "10.0.$1.2" >/dev/null && iscsiadm -m node -T "$iqn" -p "10.0.$1.2" -l
}
check "iscsid logs in" by_iscsid 1
check "iscsid's session has a disk" wait_until 20 eval '[ -n "$(disks_of 1)" ]'
settle
disk=$(disks_of 1)
check "a file system is created on iscsid's disk" mkfs.ext4 -q "/dev/$disk"
mkdir -p "$work/raw"
check "iscsid's disk is mounted directly" mount "/dev/$disk" "$work/raw"
start_pathd - <<<$'[daemon]\ncoexist-with-multipathd = yes' # otherwise iscsid's disk would be a path
ctl portal add 10.0.2.2 >/dev/null
fails_with "a login to the same target reports the mount" "device-not-ready:$work/raw" ctl login "$iqn" --portal 10.0.2.2
check "status reports the mount that prevents a map" wait_until 20 has_problem map-load-failed "$disk.*$work/raw"
equals "no map is created while the disk is mounted" "$(in_kernel)" 0
check "the mounted file system is still writable" eval 'echo word >"$work/raw/word" && sync -f "$work/raw/word"'
check "the file system is unmounted" umount "$work/raw"
check "the map is created automatically after the unmount" wait_map 1 30
check "status reports no problem after the unmount" wait_until 10 ctl status --check

# ---- another disk of a mapped LUN ----

is_hidden_from_systemd() { udevadm info --query=property "/dev/$1" | grep -qx SYSTEMD_READY=0; } # DISK
check "iscsid's disk of the mapped LUN is hidden from systemd" wait_until 20 is_hidden_from_systemd "$disk"
iscsiadm -m node -T "$iqn" -u >/dev/null
check "iscsid logs in again" by_iscsid 1
check "iscsid's new session has a disk" wait_until 20 eval '[ -n "$(disks_of 1)" ]'
settle
disk=$(disks_of 1)
check "the new disk is hidden immediately" is_hidden_from_systemd "$disk"
check "the hidden disk is mounted manually" mount "/dev/$disk" "$work/raw"
check "status reports that the LUN is used outside its map" wait_until 90 has_problem lun-used-outside-map "$disk.*$work/raw"
check "the file system is unmounted" umount "$work/raw"
check "status reports no problem after the unmount" wait_until 30 ctl status --check
exec 7<"/dev/mapper/$map"
check "logout --force succeeds while the map is open" ctl logout "$iqn" --force
exec 7<&-
check "the map is removed after the logout" wait_until 30 eval '[ "$(in_kernel)" = 0 ]'
check "iscsid's disk is no longer hidden" wait_until 20 eval '! is_hidden_from_systemd "$disk"'
check "pathd logs in again" ctl login "$iqn" --portal 10.0.2.2
check "the map is created again" wait_map 1 30
iscsiadm -m node -T "$iqn" -u >/dev/null
kill "$iscsid_pid"
wait "$iscsid_pid"

# ---- conflicting services that appear later ----

mkdir -p /run/systemd/units
ln -s none /run/systemd/units/invocation:open-iscsi.service
check "status reports open-iscsi.service as a conflicting service" wait_until 60 has_problem conflicting-service open-iscsi.service
rm /run/systemd/units/invocation:open-iscsi.service

# ---- a logout while the map is being probed ----

# Opens the map, reads a block and closes it, as udev, LVM and monitoring tools do.
cat >"$work/watcher.py" <<'PY'
import mmap, os, sys, time
memory = mmap.mmap(-1, 4096)
while True:
    try:
        fd = os.open(sys.argv[1], os.O_RDONLY | os.O_DIRECT)
        try:
            os.readv(fd, [memory])
        finally:
            os.close(fd)
    except OSError:
        pass
    time.sleep(0.03)
PY
python3 "$work/watcher.py" "/dev/mapper/$map" &
watcher_pid=$!
nap 1
logged_out() { ctl logout "$iqn" >"$work/logout.log" 2>&1; }
check "logout succeeds while the map is being probed" wait_until 60 logged_out
check "the map is removed after the logout" wait_until 30 eval '[ "$(in_kernel)" = 0 ]'
check "the disks are removed after the logout" wait_until 10 eval '[ -z "$(disks_of)" ]'
kill $watcher_pid
wait $watcher_pid
equals "no claim marker is left" "$(ls /run/pathd/claimed)" ""
