#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# What differs on Linux 7.3: dm-multipath adopts the handler of any disk, and a disk's queue can be busy.
. "$(dirname "$0")/../lib.sh" "$@"
luns=6

reads() { # MAP: a hung map must not hang the test
	rm -f "$work/read"
	{ dd "if=/dev/mapper/$1" of=/dev/null bs=4k count=1 iflag=direct status=none && touch "$work/read"; } &
	wait_until 30 test -e "$work/read"
}
add_portal() { ctl login "$iqn" --no-discovery --portal "10.0.$1.2"; } # K
has_paths() { [ "$(ctl map list --json | jq '[.maps[].paths_usable] | add')" = "$1" ]; } # N
queues() { for disk in $(disks_of 1); do cat "/sys/block/$disk"/queue/{scheduler,nr_requests}; done; }
schedulers() { for disk in $(disks_of 1); do stat -c %i "/sys/block/$disk/queue/iosched"; done; } # new ones have new inodes
are_renewed() { schedulers >"$work/schedulers" && ! grep -qxFf "$work/schedulers" <<<"$1"; } # BEFORE

network 2
start_udev
for ((i = 1; i <= luns; i++)); do lio_disk "a$i" 16; done
lio_target "$iqn" 2 $(seq -f a%g $luns)
start_pathd - <<<$'[map]\nalua-switch = no'
check "the first login succeeds" add_portal 1
check "each LUN has a map" wait_until 90 has_paths $luns || exit
map=$(maps | head -1)

load_modules scsi_dh_alua
check "the second login succeeds" add_portal 2
check "each map has two paths" wait_until 90 has_paths $((2 * luns))
check "a read completes after scsi_dh_alua was loaded between the logins" reads "$map" || exit
equals "all disks have that handler" "$(sort -u /sys/block/sd*/device/dh_state)" alua

for disk in $(disks_of 1); do echo 40 >"/sys/block/$disk/queue/nr_requests"; done
settings=$(queues) before=$(schedulers)
fault refuse on 1
check "the first paths fail" wait_until 60 has_paths $luns
nap 10
fault refuse off 1
check "they recover" wait_until 90 has_paths $((2 * luns))
check "all their disks get new requests" wait_until 60 are_renewed "$before"
nap 2
equals "the disks keep their schedulers and queue lengths" "$(queues)" "$settings"

# The kernel activates a port group when it starts to use it.
group=$lio/core/fileio_0/a1/alua/default_tg_pt_gp
map=$(dmsetup info -c --noheadings -o name -u "mpath-$(lio_wwid a1)")
echo 1 >"$group/alua_access_state"
ctl rescan >&2
dmsetup message "$map" 0 switch_group 1
check "a read completes on paths that are not optimized" reads "$map"
nap 5
expected_failure "scsi_dh_alua optimizes a port group when dm-multipath starts to use it" "found '0'" \
	equals "alua-switch = no leaves the port group as it is" "$(<"$group/alua_access_state")" 1
