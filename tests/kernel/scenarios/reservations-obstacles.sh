#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests obstacles to reservations: foreign keys, a SCSI-2 reservation, and a LUN with missing or partial
# reservation support. A tcm_loop disk acts as another initiator, to which the test sends commands directly.
# Numbers in check names identify the reference scenarios.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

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
check "another initiator has the unit" wait_until 60 test -b /dev/sda
settle
other=/dev/sg0
other_key() { # KEY: 0 unregisters
	sg_persist --out --register-ignore --param-sark="$1" $other
}
forget_attentions() { sg_turs --number=3 $other; }
reserve_6() { sg_raw $other 16 00 00 00 00 00; }
release_6() { sg_raw $other 17 00 00 00 00 00; }

# ---- ownership of the LUN ----

check "51: a key of another cluster" other_key 1122334455660001
before=$(generation)
start_a
attach
check "51: the unit is known" wait_until 60 eval '[ -n "$(maps)" ]'
map=$(maps)
check "51: foreign" wait_until 60 is_state foreign
exits "51: joined by nobody" 6 pr join "$map"
equals "51: no key" "$(registrations a) $(generation)" "0 $before"
equals "51: no path carries I/O" "$(active_paths "$map")" 0
check "51: it goes" wait_until 20 other_key 0 # a unit attention can fail the first attempt
nap 12
check "51: still foreign when it is gone" is_state foreign
exits "51: joined when somebody says so" 0 pr join "$map"
check "51: both paths" wait_map 2 60
start_node c 1
on c attach
before=$(generation)
check "53: a second node with the same id" on c wait_until 60 is_state twin
equals "53: no key of its" "$(registrations c) $(generation)" "0 $before"
end_node c

# ---- events on the LUN ----

listed=$(<"$lio/core/fileio_0/one/pr/res_pr_registered_i_pts")
check "traffic" start_traffic 60
check "61: the unit is reset" sg_reset --device $other
nap 2
stop_traffic "61: no I/O error"
check "61: still joined" is_state joined
equals "61: the same registrations" "$(<"$lio/core/fileio_0/one/pr/res_pr_registered_i_pts")" "$listed"

exits "left" 0 pr leave "$map"
forget_attentions >/dev/null 2>&1
check "56: a SCSI-2 reservation" reserve_6
check "56: it is in the way" wait_until 60 is_state blocked
equals "56: the sessions stay" "$(sessions_up)" 2
check "56: it ends" release_6
check "56: and is in nobody's way" wait_until 60 is_state left
exits "56: joined" 0 pr join "$map"
check "56: it writes" wait_until 30 write
exits "left" 0 pr leave "$map"

mv /etc/target/pr /etc/target/away
exits "72: the target cannot write keys down: registered" 0 pr join "$map"
equals "72: on both paths" "$(registrations a)" 2
check "72: it writes" wait_until 30 write
exits "72: left" 0 pr leave "$map"
equals "72: no key" "$(registrations a)" 0
mv /etc/target/away /etc/target/pr
