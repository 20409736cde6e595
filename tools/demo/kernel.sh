# SPDX-License-Identifier: LGPL-2.1-or-later
# The lab in a guest: LIO behind four veth pairs. Everything stops with the guest. Sourced by lab.sh.
# shellcheck disable=SC2034,SC2154 # shares variables with lab.sh and the test libraries

# shellcheck source=/dev/null
. "$source/tests/kernel/lib.sh"
trap - EXIT
echo booted # tools/quickstart waits for this line

description="Linux $(uname -r) in User-Mode Linux, with dm-multipath, udev and a LIO array"
portals=(10.0.{1..4}.2)
second_link=eth2 # as pathctl status names it
# fio shares the guest's only CPU with the commands. With a lower priority than this, polling would starve it.
fio_command=(nice -n 5 fio --filename=/dev/mapper/mpath0 --allow_file_create=0 --direct=1)

start_array() {
	local k
	load_modules sch_netem
	network 4
	for k in 1 2 3 4; do
		printf 'link set %s\n' "i$k down" "i$k name eth$k" "eth$k up"
	done | ip -batch - || return
	start_udev
	lio_disk vol0 64 && lio_target "$iqn" 1 vol0 || return
	for k in 1 2 3; do
		lio_portal 1 "${portals[k]}" || return
	done
}

lab_add_lun() { lio_disk vol1 128 && lio_lun 1 1 vol1; }
lab_delay() { in_target tc qdisc replace dev "t$1" root netem delay "$2ms"; }
lab_unplug() { fault carrier on "$1"; }
lab_plug() { fault carrier off "$1"; }
