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
check "it has a disk" wait_until 20 eval '[ -n "$(disks_of 1)" ]'
settle
disk=$(disks_of 1)
check "a file system on it" mkfs.ext4 -q "/dev/$disk"
mkdir -p "$work/raw"
check "mounted as it is" mount "/dev/$disk" "$work/raw"
start_pathd
ctl portal add 10.0.2.2 >/dev/null
check "pathd logs in beside it" ctl login "$iqn" --portal 10.0.2.2
check "status says who has the unit" wait_until 20 has_problem map-not-made "$disk.*$work/raw"
equals "and there is no map" "$(in_kernel)" 0
check "the mounted file system is left alone" eval 'echo word >"$work/raw/word" && sync -f "$work/raw/word"'
check "unmounted" umount "$work/raw"
check "now the map is made by itself" wait_map 1 30
check "and status has no problem" wait_until 10 ctl status --check

# ---- another disk of a mapped LUN ----

is_kept() { udevadm info --query=property "/dev/$1" | grep -qx SYSTEMD_READY=0; } # DISK
check "iscsid's disk is kept from others" wait_until 20 is_kept "$disk"
iscsiadm -m node -T "$iqn" -u >/dev/null
check "iscsid logs in anew" by_iscsid 1
check "it has a disk again" wait_until 20 eval '[ -n "$(disks_of 1)" ]'
settle
disk=$(disks_of 1)
check "it is kept from others at once" is_kept "$disk"
check "mounted by hand all the same" mount "/dev/$disk" "$work/raw"
check "status says that the unit has two users" wait_until 90 has_problem unit-shared "$disk.*$work/raw"
check "unmounted" umount "$work/raw"
check "and status has no problem" wait_until 30 ctl status --check
exec 7<"/dev/mapper/$map"
check "a forced logout while somebody has the map open" ctl logout "$iqn" --force
exec 7<&-
check "the map goes" wait_until 30 eval '[ "$(in_kernel)" = 0 ]'
check "iscsid's disk is for others again" wait_until 20 eval '! is_kept "$disk"'
check "log in again" ctl login "$iqn" --portal 10.0.2.2
check "a map again" wait_map 1 30
iscsiadm -m node -T "$iqn" -u >/dev/null
kill "$iscsid_pid"
wait "$iscsid_pid"

# ---- conflicting services that appear later ----

ctl map set "$map" --no-path queue
queues() { dmsetup table "$map" | grep -q queue_if_no_path; }
check "the map queues" wait_until 10 queues
dmsetup message "$map" 0 fail_if_no_path # as multipathd does on exit
check "somebody ends that: it queues again" wait_until 60 queues
mkdir -p /run/systemd/units
ln -s none /run/systemd/units/invocation:open-iscsi.service
check "a service that would unmount everything is told" wait_until 60 has_problem neighbour open-iscsi.service
rm /run/systemd/units/invocation:open-iscsi.service

# ---- a logout while the map is being probed ----

# Opens the map, reads a block and closes it, as udev, LVM and monitoring tools do.
cat >"$work/look.py" <<'PY'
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
python3 "$work/look.py" "/dev/mapper/$map" &
looker=$!
nap 1
logged_out() { ctl logout "$iqn" >"$work/logout.log" 2>&1; }
check "log out" wait_until 60 logged_out
check "the map goes" wait_until 30 eval '[ "$(in_kernel)" = 0 ]'
check "and its disks" wait_until 10 eval '[ -z "$(disks_of)" ]'
kill $looker
wait $looker
equals "no mark is left" "$(ls /run/pathd/claimed)" ""
