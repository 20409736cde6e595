#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# File systems that were mounted under iscsid and multipathd, on maps and on a plain disk, can be mounted from the same
# fstab after `pathctl import`. In an outage, each device holds or fails its I/O as it did before.
export PATHD_KERNEL_SECONDS=${PATHD_KERNEL_SECONDS:-900}
. "$(dirname "$0")/../lib.sh" "$@"
needs multipathd iscsid mkfs.ext4
. "$kernel_lib/services.sh"

array_disk() { # NAME VENDOR PRODUCT
	lio_disk "$1" 32
	echo "$2" >"$lio/core/fileio_0/$1/wwn/vendor_id"
	echo "$3" >"$lio/core/fileio_0/$1/wwn/product_id"
}
disk_link() { echo "/dev/disk/by-path/ip-10.0.1.2:3260-iscsi-$1-lun-$2"; } # TARGET LUN
wwid() { /lib/udev/scsi_id -g -u "$(disk_link "$@")"; }                    # TARGET LUN
has_all_paths() { has_active "$ontap" 2 && has_active "$pure" 2 && has_active "$mirror" 2; }
has_devices() { has_all_paths && [ -b "$plain" ] && [ -b "/dev/mapper/$ontap" ] && [ -b "/dev/mapper/$pure" ]; }
map_count() { dmsetup ls --target multipath | wc -l; }
mount_all() { settle && mount --all --fstab "$work/fstab"; }
unmount_all() { umount "$work"/mnt/*; }
contents() { cat "$work"/mnt/*/name | xargs; }
write_block() { timeout 120 dd if=/dev/zero of="$1" bs=4k count=1 oflag=direct conv=fsync,notrunc status=none; }
has_exited() { ! kill -0 "$1"; } 2>/dev/null

# The outage lasts until I/O on the mirror leg has failed, so the other writes were pending for at least that long.
check_outage() { # DAEMONS
	local name k writer
	local -A writers
	for k in 1 2; do fault refuse on $k; done
	check "$1: all sessions fail" wait_until 30 eval '[[ $(session_states) != *LOGGED_IN* ]]'
	for name in ontap pure plain; do
		write_block "$work/mnt/$name/block" &
		writers[$name]=$!
	done
	write_block "/dev/mapper/$mirror" 2>/dev/null &
	writer=$!
	check "$1: a write to the map with a short timeout completes during the outage" wait_until 60 has_exited $writer
	wait $writer
	equals "$1: that write fails" $? 1
	for k in 1 2; do fault refuse off $k; done
	for name in ontap pure plain; do
		check "$1: a write to the file system on $name survives the outage" wait "${writers[$name]}"
	done
	check "$1: all paths recover" wait_until 60 has_all_paths
}

# ---- with iscsid and multipathd ----

network 2
start_udev
rm -f /etc/udev/rules.d/*{multipath,mpath,iscsi}*.rules # enable the udev rules of both initiators
udevadm control --reload
load_modules ext4
array_disk a1 NETAPP 'LUN C-Mode'
array_disk b2 PURE FlashArray
array_disk c3 EXAMPLE ME5
array_disk d4 EXAMPLE PLAIN
# The LUNs of a session share its recovery timeout, so each LUN has its own target.
lio_target "$iqn-ontap" 2 a1
lio_target "$iqn-pure" 2 b2
lio_target "$iqn-mirror" 2 c3
lio_target "$iqn-plain" 2 d4
PEER=debian
start_iscsid
# The built-in entry for ONTAP overrides the defaults with `no_path_retry queue`. The FlashArray does not queue, but its
# sessions hold I/O. The fourth LUN stays a plain disk, because find_multipaths is strict by default.
start_multipathd - <<'CONF'
defaults {
	user_friendly_names yes
	no_path_retry fail
	fast_io_fail_tmo 1
}
devices {
	device {
		vendor "^PURE"
		product "Flash(Array|Blade)"
		fast_io_fail_tmo 600
	}
	device {
		vendor "EXAMPLE"
		product "ME[45]"
		fast_io_fail_tmo 8
	}
}
CONF
iscsiadm -m discovery -t st -p 10.0.1.2 >/dev/null
iscsiadm -m node -o update -n node.startup -v automatic
check "iscsid logs in" iscsiadm -m node -L all
for name in ontap pure mirror; do
	wait_until 30 wwid "$iqn-$name" 0
	multipath -a "$(wwid "$iqn-$name" 0)" >/dev/null
done
multipathd reconfigure >/dev/null
name_of() { dmsetup info -c --noheadings -o name -u "mpath-$(wwid "$iqn-$1" 0)"; }
find_maps() { ontap=$(name_of ontap) && pure=$(name_of pure) && mirror=$(name_of mirror); }
plain=$(disk_link "$iqn-plain" 0)
check "multipathd creates three maps" wait_until 60 eval 'find_maps && has_devices' || exit
settle
printf '%s %s ext4 defaults\n' "/dev/mapper/$ontap" "$work/mnt/ontap" "/dev/mapper/$pure" "$work/mnt/pure" \
	"$plain" "$work/mnt/plain" >"$work/fstab"
while read -r device directory _; do
	mkdir -p "$directory"
	mkfs.ext4 -qF -E lazy_itable_init=0 "$device"
done <"$work/fstab"
check "the file systems are mounted" mount_all || exit
for name in ontap pure plain; do echo $name >"$work/mnt/$name/name"; done
check_outage multipathd
check "iscsid has recovered all sessions" wait_until 60 eval '[ "$(session_states | grep -o LOGGED_IN | wc -l)" = 8 ]'

# ---- with pathd ----

equals "every line of multipath.conf is imported or not needed" \
	"$(ctl import --dry-run --json | jq -r '.lines[] | select(.verdict == "not imported") | .what | select(contains("multipath.conf"))')" ""
check "import succeeds" ctl import || { cat "$work/check.out" >&2; exit 1; }
check "the file systems are unmounted" unmount_all
systemctl restart pathd.service
check "the devices exist after a restart" wait_until 60 has_devices
check "fstab works after the restart" mount_all
check "the file systems are unmounted again" unmount_all

# As after a reboot, pathd creates the sessions and maps itself. multipathd no longer runs for the second import.
check "a second import succeeds" ctl import --files-only
for name in ontap pure mirror plain; do
	check "the logout from $name succeeds" ctl logout "$iqn-$name"
done
touch /run/pathd/shutdown # the next start then acts like one after a reboot
systemctl restart pathd.service
check "the devices exist after new logins" wait_until 60 has_devices
check "fstab works after new logins" mount_all || { log_on_failure; exit 1; }
equals "each mount point has its own file system" "$(contents)" "ontap plain pure"
equals "the plain disk has no map" "$(map_count)" 3
check_outage pathd
check "the file systems are unmounted at the end" unmount_all
log_on_failure
