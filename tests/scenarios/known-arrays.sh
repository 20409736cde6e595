#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the entries of the quirks table against a target that reports the vendor and product IDs of those arrays.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/scripted.bash"
needs jq python3 qemu-io

scripted_portals=2 start_scripted --tag-per-portal --lun 0=plain,1048576 --lun 1=rdac,1048576 --lun 2=qsan,1048576 \
	--lun 3=lio,1048576 || exit 1
{ scripted vendor 1 DELL && scripted product 1 MD36xxi && scripted vendor 2 Qsan && scripted vendor 3 LIO-ORG; } >/dev/null
start_pathd - <<CONF
[map]
verify-interval = 300ms
CONF
check "login creates maps" attach "${scripted_ports[0]}" || exit 1
states() { ctl path list --json | jq -r "[.paths[] | select(.lun == $1)] | sort_by(.target_port_group) | map(.state) | join(\" \")"; } # LUN
states_are() { [ "$(states "$1")" = "$2" ]; } # LUN STATES
map_at() { ctl path list --json | jq -r "first(.paths[] | select(.lun == $1)).map"; } # LUN
for lun in 0 1 2 3; do
	check "LUN $lun has two paths" wait_until 20 states_are $lun "up up"
done

check "map show prints the entry" eval 'ctl map show "$(map_at 1)" | grep -qE "quirks:? +rdac"'
equals "an unknown array has no entry" "$(map_field "$(map_at 0)" quirks)" null
check "RDAC mode: the status recommends ALUA" wait_until 20 has_problem alua-required MD36xxi
equals "only that map is reported" "$(problem_count alua-required)" 1
check "RDAC mode: doctor recommends ALUA" eval 'ctl doctor | grep -q "to ALUA"'

for lun in 0 3; do
	scripted fault $lun 88 -1 02 2 04 0c >/dev/null
done
no_path_is_up() { [[ $(states "$1") != *up* ]]; } # LUN
write_to() { timeout 1 qemu-io -f raw -c 'write 0 4k' "$(uri "$(map_at "$1")")"; } # LUN
check "LIO: the path check of a map with I/O detects that reads fail" wait_until 20 eval 'no_path_is_up 3 || { write_to 0; write_to 3; false; }'
equals "other arrays are checked without a read" "$(states 0)" "up up"
for lun in 0 3; do
	scripted heal $lun >/dev/null
done
check "LIO: the paths recover" wait_until 20 states_are 3 "up up"

# Both groups are active/optimized, and the second has the preferred bit.
scripted set alua '{"1": 0, "2": 128}' >/dev/null
scripted reset >/dev/null
groups() { ctl path list --json | jq -r "[.paths[] | select(.lun == $1 and .alua and .usable)] | sort_by(.target_port_group) | map(.group) | join(\" \")"; } # LUN
groups_are() { [ "$(groups "$1")" = "$2" ]; } # LUN GROUPS
check "QSAN: the preferred port has a separate path group" wait_until 20 groups_are 2 "1 0"
check "other arrays use both ports" wait_until 20 groups_are 0 "0 0"
check "with ALUA, the status has no such problem" wait_until 20 eval '[ "$(problem_count alua-required)" = 0 ]'

# A device module applies to one product, and the engine applies its sense rules to I/O.
reject_one_write() { scripted fault "$1" 8a 1 02 5 80 02 >/dev/null; scripted fault "$1" 2a 1 02 5 80 02 >/dev/null; } # LUN
write_result() { reject_one_write "$1"; qemu-io -f raw -c 'write 0 4k' "$(uri "$(map_at "$1")")" >&2; echo $?; } # LUN
mkdir "$work/devices.d"
printf '[device "DELL/*"]\nquirks = exclusive-preferred\nsense = 5/80/02 retry\n' >"$work/devices.d/array.conf"
check "a reload applies a module" ctl reload
check "the module's quirk changes the path groups" wait_until 20 groups_are 1 "1 0"
equals "the map shows both kinds of quirks" "$(map_field "$(map_at 1)" quirks)" "rdac, exclusive-preferred"
equals "a rejected write is retried only for that product" "$(write_result 1) $(write_result 0)" "0 1"
