#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Node a has a shared and a private LUN mounted, and is fenced before its first join.
# It then enables reservations with a command or in pathd.conf. Usage: reservations-first-join.sh command|file
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
arbiter=quorum

join() { pr join "$(lio_wwid quorum)" --arbiter; }

network 2
start_udev
for disk in quorum shared private; do lio_disk $disk 64; done
lio_target "$iqn" 2 quorum shared private
printf '%s\n' '[initiator]' 'name = iqn.2026-01.org.example:a' >"$work/pathd.conf"
start_pathd
attach
check "node a stores its IDs" ctl node set --cluster-id aabbccccbbaa --node-id 1 --nodes 1=a,2=b
for disk in private shared; do
	check "the $disk LUN has a map" wait_until 30 find_map_of $disk 2 || exit
	mkfs.ext4 -q "/dev/mapper/$map"
	check "the $disk LUN is mounted" mount --mkdir "/dev/mapper/$map" "$work/$disk"
done

start_node b 2
on b attach
check "node b joins the arbiter" wait_until 30 has_registrations b 2 quorum
on b join_disk shared
check "node b fences node a" on b pr fence 1 --all

if [ "${1:-}" = file ]; then
	end_pathd
	start_a
else
	refused "the first join names the old mount" "may have been fenced.*$map is in use.*shared" 1 join
fi
check "node a joins the arbiter, which it has not used" wait_until 30 has_registrations a 2 quorum
check "the status names the old mount" wait_until 30 eval 'ctl status | grep "$map is in use.*shared"'
check "node a has no key on the shared LUN" has_registrations a 0 shared
fatal_on_success refused "the old mount cannot write" "" 1 dd if=/dev/zero of="$work/shared/file" bs=4k count=1 conv=fsync
umount "$work/shared"
check "node a follows to the shared LUN" wait_until 30 has_registrations a 2 shared
check "the private LUN still works" dd if=/dev/zero of="$work/private/file" bs=4k count=1 conv=fsync
umount "$work/private"
end_node b
