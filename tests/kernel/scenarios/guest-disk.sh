#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A hypervisor passes a whole LUN to a virtual machine. With `partitions = no`, the host never creates devices for the
# guest's partitions, so it cannot activate the guest's volumes.
. "$(dirname "$0")/../lib.sh" "$@"
needs kpartx sfdisk

partitions() { settle && dmsetup ls | cut -f1 | grep -- -part | xargs; }

network 1
start_udev
for name in a1 b2; do
	lio_disk $name 16
	sfdisk -q /tmp/$name.img <<<'2048,,8e'
done
lio_target "$iqn" 1 a1 b2
start_pathd - <<-CONF
[claim]
find-multipaths = no
[map $(lio_wwid a1)]
name = guest
partitions = no
[map $(lio_wwid b2)]
name = host
CONF
log_in 1 >/dev/null
check "both maps are created" wait_until 6 eval 'has_active guest 1 && has_active host 1' || exit
equals "only the host's disk has partitions" "$(partitions)" host-part1
fault refuse on 1
check "the last path fails" wait_until 6 has_active guest 0
settle
fault refuse off 1
check "the path returns" wait_until 6 has_active guest 1
equals "the end of an outage creates none" "$(partitions)" host-part1
udevadm trigger --action=add --subsystem-match=block
equals "a coldplug creates none" "$(partitions)" host-part1
dmsetup suspend guest && dmsetup resume guest
equals "a resume by another program creates none" "$(partitions)" host-part1
check "the map can be removed" ctl lun detach --map-only guest
