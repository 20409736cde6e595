#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests obstacles to reservations: foreign keys, a duplicate ID, a SCSI-2 reservation, and a target that cannot
# store registrations. A tcm_loop disk acts as another initiator, to which the test sends commands directly.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
reservation=yes node_list=1=a

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one

# ---- another initiator ----

load_modules sd_mod tcm_loop
local_tpg=$lio/loopback/naa.6001405000000001/tpgt_1
mkdir -p "$local_tpg"
echo naa.6001405000000011 >"$local_tpg/nexus"
mkdir "$local_tpg/lun/lun_0"
ln -s "$lio/core/fileio_0/one" "$local_tpg/lun/lun_0/one"
check "another initiator has access to the LUN" wait_until 60 test -b /dev/sda
settle
other=/dev/sg0
other_key() { # KEY: 0 unregisters
	sg_persist --out --register-ignore --param-sark="$1" $other
}
clear_attentions() { sg_turs --number=3 $other; }
reserve_6() { sg_raw $other 16 00 00 00 00 00; }
release_6() { sg_raw $other 17 00 00 00 00 00; }

# ---- ownership of the LUN ----

check "a key of another cluster is registered" other_key 1122334455660001
before=$(generation)
start_a
attach
check "pathd lists a map for the LUN" wait_until 60 eval '[ -n "$(maps)" ]'
map=$(maps)
exits "pr join is refused" 6 pr join "$map"
equals "no key is registered" "$(registrations a) $(generation)" "0 $before"
equals "no path is active" "$(active_paths "$map")" 0
check "the foreign key is unregistered" wait_until 20 other_key 0 # a unit attention can fail the first attempt
exits "pr join succeeds without it" 0 pr join "$map"
check "both paths are active" wait_map 2 60
start_node c 1
on c attach
check "node c has a map" on c wait_until 6 has_states unregistered
exits "a second node with the same ID cannot join" 6 on c pr join --all
exits "it cannot unfence itself either" 6 on c pr unfence
equals "the duplicate node registers no key" "$(registrations c)" 0
end_node c

# ---- events on the LUN ----

refused "a declared cluster disk cannot be left" "reservation = yes" 1 pr leave "$map"
sed -i '/^reservation = yes/d' "$work/pathd.conf"
check "the declaration is removed" ctl reload
listed() { sed 's/ PRgen.*//' "$lio/core/fileio_0/one/pr/res_pr_registered_i_pts"; }
before=$(listed)
traffic_iops=10
check "background I/O starts" start_traffic 60
check "the other initiator resets the LUN" sg_reset --device $other
nap 2
stop_traffic "no I/O error"
check "the node is still joined" is_state joined
equals "the registrations are unchanged" "$(listed)" "$before"

settle
exits "pr leave succeeds" 0 pr leave "$map"
clear_attentions >/dev/null 2>&1
check "the other initiator takes a SCSI-2 reservation" reserve_6
exits "pr join reports the conflict" 8 pr join "$map"
equals "the sessions stay logged in" "$(sessions_up)" 2
check "the SCSI-2 reservation is released" release_6
exits "pr join succeeds" 0 pr join "$map"
check "a write succeeds" wait_until 30 write
settle
exits "pr leave succeeds" 0 pr leave "$map"

mv /etc/target/pr /etc/target/away
exits "the target cannot store registrations: pr join succeeds" 0 pr join "$map"
equals "both paths are registered" "$(registrations a)" 2
check "a write succeeds" wait_until 30 write
settle
exits "pr leave succeeds" 0 pr leave "$map"
equals "no registration is left" "$(registrations a)" 0
mv /etc/target/away /etc/target/pr
