# SPDX-License-Identifier: LGPL-2.1-or-later
# What an administrator does with blockdev, dmsetup, udevadm and sysfs, for random-faults.sh. Each action applies to the
# first map, or to its disk on path K.

map_dmsetup() { dmsetup --noudevsync --uuid "$map_uuid" "$@"; }
disk_of_map() { # K
	local disk
	for disk in $(disks_of "$1"); do
		[ ! -e "/sys/block/$map_block/slaves/$disk" ] || echo "$disk"
	done
}
select_map() {
	map_uuid=$(dmsetup info -c --noheadings -o uuid "${names[0]}")
	map_block=$(dmsetup info -c --noheadings -o blkdevname "${names[0]}")
	write_changer
}

# An action that opens a disk or freezes its queue blocks while the path is down, so it runs in the background.
administer() { # ACTION K
	local disk
	disk=$(disk_of_map "$2")
	case $1 in
	map-setra) blockdev --setra $((256 * $2)) "/dev/$map_block" ;;
	map-flushbufs) blockdev --flushbufs "/dev/$map_block" ;;
	map-add | map-change) udevadm trigger --action="${1#map-}" "/dev/$map_block" ;;
	map-uevents) for _ in {1..20}; do echo change >"/sys/block/$map_block/uevent"; done ;;
	map-switch) map_dmsetup message 0 switch_group "$2" ;;
	map-stop-queueing) ! is_pathd || map_dmsetup message 0 fail_if_no_path ;;
	map-reload) ! is_pathd || /run/change-map reload ;;
	udev-reload) udevadm control --reload ;;
	disk-setro | disk-setrw | disk-rereadpt) blockdev "--${1#disk-}" "/dev/$disk" ;;
	disk-add | disk-change) echo "${1#disk-}" >"/sys/block/$disk/uevent" ;;
	disk-rescan) echo 1 >"/sys/block/$disk/device/rescan" ;;
	disk-depth) echo 16 >"/sys/block/$disk/device/queue_depth" ;;
	disk-scheduler) echo none >"/sys/block/$disk/queue/scheduler" ;;
	host-scan) echo '- - -' | tee /sys/class/scsi_host/host*/scan ;;
	esac >&2 &
}
set_read_only() { if [ "$1" = on ]; then blockdev --setro "/dev/$map_block"; else blockdev --setrw "/dev/$map_block"; fi; } # on|off

# pathd does not rename an open map, and keeps the name that the map has when pathd starts.
has_kept_other_name() { is_pathd && ctl map show other &>/dev/null; }
restore_name() {
	if has_kept_other_name; then
		expect "pathctl restores the name" ctl map rename other "${names[0]}"
	elif dmsetup info other &>/dev/null; then
		dmsetup --noudevsync rename other "${names[0]}"
	fi
}

# The kinds of set_fault that an administrator causes. The daemon itself must recover from the first two.
set_admin_fault() { # KIND on|off K
	case $1-$2 in
	admin-fail-on) map_dmsetup message 0 fail_path "$(<"/sys/block/$(disk_of_map "$3")/dev")" ;;
	admin-delete-on) echo 1 >"/sys/block/$(disk_of_map "$3")/device/delete" ;;
	admin-delete-off) is_pathd || rescan ;;
	admin-offline-on) offline_disk=$(disk_of_map "$3") && echo offline >"/sys/block/$offline_disk/device/state" ;;
	admin-offline-off) echo running >"/sys/block/$offline_disk/device/state" ;;
	admin-rename-on) ! is_pathd || /run/change-map rename ;;
	admin-rename-off) restore_name ;;
	admin-suspend-on) map_dmsetup suspend --noflush --nolockfs ;;
	admin-suspend-off) map_dmsetup resume --noflush --nolockfs ;;
	esac
}

# Writes a script that loads the map's table with another path selector, or renames the map, unless it has done so.
write_changer() {
	cat >/run/change-map <<-SCRIPT
	#!/bin/sh
	PATH=$PATH
	[ "\$1" = reload ] || exec dmsetup --noudevsync rename ${names[0]} other
	table=\$(dmsetup table --uuid $map_uuid)
	case \$table in *round-robin*) exit ;; esac
	disks=\$(echo "\$table" | grep -oE '[0-9]+:[0-9]+' | xargs printf '%s 1 ')
	dmsetup reload --uuid $map_uuid \\
		--table "\${table%% multipath*} multipath 1 queue_if_no_path 0 1 1 round-robin 0 $paths 1 \$disks" &&
		dmsetup --noudevsync resume --noflush --nolockfs --uuid $map_uuid
	SCRIPT
	chmod +x /run/change-map
}
# A udev rule undoes each repair. multipathd repairs neither change, so the peer does not get the rule.
set_udev_rule() { # rename|reload on|off
	local rule=/etc/udev/rules.d/99-change-map.rules
	is_pathd || return 0
	rm -f $rule
	[ "$2" = off ] || echo "ACTION==\"change\", KERNEL==\"$map_block\", RUN+=\"/run/change-map $1\"" >$rule
	udevadm control --reload
	[ "$2" = on ] || { settle && restore_name; }
	echo change >"/sys/block/$map_block/uevent"
}
has_one_repair_problem() { json_matches 0 '[.problems[].event] == ["map-load-failed"]' ctl status; }
expect_repair_problem() { expect "the status has one problem for the repeated repairs" wait_until 15 has_one_repair_problem; }
has_restarted_in_round() { tac "$work/faults.log" | sed /begin_round/q | grep -q ' restart '; }
expect_rename_problem() {
	if has_restarted_in_round; then
		expect "the restarted pathd has kept the other name" has_kept_other_name
		expect "the status is ok with that name" ctl status --check
	else
		expect_repair_problem
	fi
}
