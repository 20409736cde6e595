#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Node b uses other tools, and fences node a with a preempt on one LUN only. Node a still has a key on
# the other, but must stay out until it is unfenced.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
node_list=1=a,2=b,3=c

# Node b has a separate I_T nexus to each DISK through LIO's loopback fabric. Sets other[DISK].
declare -A other=()
other_host() { # DISK...
	local tpg=$lio/loopback/naa.5001405000000001/tpgt_1 lun=0 disk address
	load_modules tcm_loop sd_mod
	mkdir -p "$tpg" && echo naa.5001405000000002 >"$tpg/nexus" && read -r address <"$tpg/address" || return
	for disk in "$@"; do
		mkdir "$tpg/lun/lun_$lun" && ln -s "$lio/core/fileio_0/$disk" "$tpg/lun/lun_$lun/disk"
		wait_until 30 ls "/sys/class/scsi_device/$address:$lun/device/block" || return
		other[$disk]=/dev/$(ls "/sys/class/scsi_device/$address:$lun/device/block")
		lun=$((lun + 1))
	done
}
other_pr() { # DISK OPTION…
	sg_turs -n 3 "${other[$1]}" >/dev/null 2>&1
	sg_persist -n --out "${@:2}" "${other[$1]}"
}
key_a=0xaabbccccbbaa0001 key_b=0xaabbccccbbaa0002

network 2
start_udev
lio_disk a1 4
lio_disk one 64
lio_disk added 8
lio_target "$iqn" 2 a1 one added
check "node b reaches the LUNs" other_host a1 one added || exit
for disk in a1 one; do
	check "node b registers on $disk" other_pr $disk -I -S $key_b
	check "node b reserves $disk" other_pr $disk -R -K $key_b -T 5
done
start_a
attach
check "the data LUN has a map with two paths" wait_until 20 find_map_of one 2 || exit
check "node a has all maps" wait_until 6 has_states off off off
check "an unfence joins the LUNs that have a key of this cluster" pr unfence
check "node a writes" wait_until 3 write

kill -STOP "$pathd_pid" # the node hangs, which is why it is fenced
check "node b preempts node a" other_pr one -P -K $key_b -S $key_a -T 5
kill -CONT "$pathd_pid"
check "node a is fenced on that LUN" wait_until 10 is_state fenced
cannot_write "it cannot write to the other LUN either" a a1
exits "a join is refused" 3 pr join "$map"
exits "node a cannot fence node b" 3 pr fence 2 --all
check "node b keeps its key on the other LUN" grep -q aabbccccbbaa0002 "$lio/core/fileio_0/a1/pr/res_pr_registered_i_pts"
kill_pathd
start_pathd
check "the fence survives a restart of the daemon" wait_until 10 is_state fenced
exits "a verify reports it" 3 pr verify "$map"
equals "node a has not registered again" "$(registrations a)" 0
fatal_on_success refused "node a cannot write" "rror|exchange" 1 write
settle
exits "an unfence succeeds" 0 pr unfence --all --without-reboot
check "both paths are active again" wait_until 10 has_active "$map" 2
check "node a writes again" write

# ---- a new cluster disk still has a key of a previous fence agent ----

check "a stray key is registered" other_pr added -I -S 0x14080002
start_node c 3 'check-interval = 1min'
on c attach
for disk in a1 one; do on c join_disk $disk; done
check "the new LUN has a map" wait_until 20 find_map_of added 2 || exit
exits "the stray key prevents a join" 6 pr join "$map"
check "node a joins by force" pr join "$map" --force
check "node a writes to the new disk" write
kill -STOP "$pathd_pid"
refused "a fence that would miss the new disk fails" "pr join" 5 on c pr fence a
check "node c joins it by force" on c pr join "$(lio_wwid added)" --force
exits "the stray key prevents a fence" 6 on c pr fence a
equals "neither fence has removed a key" "$(nodes_with_keys)" "1 2 3"
check "node c fences node a by force" on c pr fence a --force
fatal_on_success refused "the fence covers the new disk" "rror|exchange" 1 write

# ---- the survivor reboots while node a still hangs ----

check "the stray key is removed" other_pr added -I -S 0
reboot_node c
check "node c is still a member" on c wait_until 6 write_to added
equals "node c has kept the last keys" "$(nodes_with_keys added)" 3
fatal_on_success refused "node a still cannot write" "rror|exchange" 1 write
kill -CONT "$pathd_pid"
end_node c
