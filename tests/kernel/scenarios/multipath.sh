#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests pathd's multipath and multipathd front ends with real disks. Their output must match that of
# Debian's tools for the same maps, and Debian's client must work with pathd's multipathd. Then grows and
# removes volumes as container storage drivers do, and uses a LUN with one path as a plain disk.
. "$(dirname "$0")/../lib.sh" "$@"
needs multipath multipathd systemd-socket-activate

# Install the front ends as the package pathd-compat does.
compat=/usr/libexec/pathd-compat
mkdir -p "$compat"
for name in multipath multipathd; do
	ln -s "$scenario_build/tools/$name" "$compat/$name"
	mv "/usr/sbin/$name" "/usr/sbin/$name.original"
	ln -s "$compat/$name" "/usr/sbin/$name"
done

network 2
start_udev
mkdir -p "$pathd_state"
lio_disk one 64 loop
lio_disk two 64
lio_target "$iqn" 2 one two
# Start multipathd as the systemd socket and service of multipath-tools do.
spawn multipathd.log systemd-socket-activate --listen=@/org/kernel/linux/storage/multipathd /usr/sbin/multipathd -d -s
check "the multipathd socket is listening" wait_until 20 grep -q /storage/multipathd /proc/net/unix
check "pathd starts while the socket is listening" start_pathd
check "a client request starts the multipathd front end" multipathd show daemon
check "the front end creates /run/multipathd.socket" wait_until 20 test -S /run/multipathd.socket
check "pgrep finds a process named multipathd" pgrep -x multipathd
check "login succeeds" log_in 2
check "two maps are created" wait_until 20 eval '[ "$(dmsetup ls --target multipath | wc -l)" = 2 ]'
map=$(maps | head -1)
check "each map has two paths" wait_until 20 eval \
	'[ "$(multipathd show maps raw format %N | sort -u)" = 2 ]'
settle

# ---- the output matches multipath-tools ----

# Ignore the known differences: column padding, policy names and the order of path groups.
plain() { sed -e "s/policy='[^']*'//" -e 's/  *$//' -e 's/\([^ ]\)  */\1 /g' | sort; }
original_output=$(multipath.original -ll 2>/dev/null | plain)
equals "multipath -ll matches the output of multipath-tools" "$(multipath -ll | plain)" "$original_output"
equals "the multipath-tools client works with the front end" "$(multipathd.original show maps raw format "%n %d")" \
	"$(multipathd show maps raw format "%n %d")"
equals "show paths lists all disks, as os-brick expects" "$(multipathd show paths raw format "%d" | sort | tr '\n' ' ')" \
	"$(disks_of | tr ' ' '\n' | sort | tr '\n' ' ')"
wwid=$(map_field "$map" wwid)
disk=$(multipathd show paths raw format "%d %m" | awk -v map="$map" '$2 == map { print $1; exit }')
device=$(multipathd show maps raw format "%n %d" | awk -v map="$map" '$1 == map { print $2 }')
equals "the map's WWID matches scsi_id" "$(/lib/udev/scsi_id --page 0x83 --whitelisted "/dev/$disk")" "$wwid"
check "multipath -C accepts each form of the map's device name" eval 'multipath -C "$device" && multipath -C "/dev/$device" && multipath -C "/dev/mapper/$map"'
equals "multipath -c identifies a path" "$(multipath -c "/dev/$disk")" 'DM_MULTIPATH_DEVICE_PATH="1"'

# ---- a volume grows ----

for name in $(maps); do
	[ "$(map_field "$name" serial)" != serial-one ] || grown=$name
done
lio_resize one 96
for name in $(disks_of); do
	echo 1 >"/sys/block/$name/device/rescan"
done
equals "resize map succeeds" "$(multipathd resize map "$grown")" ok
equals "the map has the new size when resize map returns" "$(blockdev --getsize64 "/dev/mapper/$grown")" $((96 << 20))
lio_resize one 128
equals "resize map also reads the new size itself" "$(multipathd resize map "$grown") $(blockdev --getsize64 "/dev/mapper/$grown")" "ok $((128 << 20))"
fault black on 2 && lio_resize one 160
equals "resize map succeeds if a path has just fallen silent" "$(multipathd resize map "$grown") $(blockdev --getsize64 "/dev/mapper/$grown")" "ok $((160 << 20))"
fault refuse on 1 && fault reset on 1 && wait_until 10 has_active "$grown" 0
refused "resize map fails without a path" "no usable path" 1 multipathd resize map "$grown"
fault black off 2 && fault refuse off 1
check "both paths return" wait_until 30 has_active "$grown" 2

# ---- failing a path manually, and removing a volume ----

equals "fail path succeeds" "$(multipathd fail path "$disk")" ok
check "the path is failed in the kernel when the command returns" has_active "$map" 1
equals "reinstate path succeeds" "$(multipathd reinstate path "$disk")" ok
check "the path is reinstated in the kernel" wait_until 20 has_active "$map" 2

check "help mentions switchgroup, as XCP-ng requires" eval 'echo help | multipathd -k | grep -q switchgroup'
check "keywords can be abbreviated" eval 'multipathd -k"show conf" | grep -q "^defaults {" && multipathd show top | grep -q "$wwid"'
check "show devices lists a path" eval 'multipathd show devices | grep -qx "    $disk devnode whitelisted, monitored"'
equals "switchgroup accepts the active group" "$(multipathd switchgroup map "$wwid" group 1)" ok
equals "getprkey reports no key" "$(multipathd getprkey map "$wwid")" none

check "a file system is created and mounted" eval 'mkfs.ext4 -q "/dev/mapper/$map" && mount "/dev/mapper/$map" /mnt'
refused "multipath -f fails for a mounted map" "map in use" 1 multipath -f "$map"
refused "multipathd del map fails for a mounted map" "^map or partition in use$" 1 multipathd del map "$map"
umount /mnt
check "multipath -f succeeds after the map is unmounted" multipath -f "/dev/mapper/$map"
check "the map is removed from the kernel" eval '! dmsetup info "$map"'
check "its links are gone when the command returns" test ! -L "/dev/mapper/$map" -a ! -L "/dev/disk/by-id/dm-uuid-mpath-$wwid"
equals "the removed map is no longer listed" "$(multipathd show maps raw format %n; multipath -l "$map")" "$(maps | grep -vx "$map")"
refused "a second multipath -f reports an invalid argument" "is not a valid argument" 1 multipath -f "/dev/$device"
check "multipath -r succeeds" multipath -r
check "the map is recreated under its previous name" test -b "/dev/mapper/$map"

# ---- with the settings of pathd-compat, a LUN with one path remains a plain disk ----

single=$iqn-single
link=/dev/disk/by-path/ip-10.0.1.2:3260-iscsi-$single-lun-0
lio_disk three 16
lio_target "$single" 1 three
cp "$PATHD_SOURCE/packaging/00-compat.conf" "$work/pathd.conf"
check "login through one portal succeeds" eval 'ctl reload && ctl portal refresh 10.0.1.2:3260 && ctl login "$single"'
check "the disk has its by-path link" wait_until 20 test -b "$link"
single_wwid=$(/lib/udev/scsi_id -g -u "$link")
check "udev treats it as an ordinary disk" wait_until 20 test -b "/dev/disk/by-id/scsi-$single_wwid"
check "the disk can be formatted and mounted" eval 'mkfs.ext4 -qF "$link" && mount "$link" /mnt && umount /mnt'
check "show blacklist lists the disk" eval 'multipathd show blacklist | grep -qw "$(basename "$(realpath "$link")")"'
check "add path leaves it a plain disk" eval 'multipathd add path "$link" && ! multipath -c "$link"'
check "multipath -a and add path succeed, as os-brick runs them" eval 'multipath -a "$link" && multipathd add path "$link"'
check "the map exists when add path returns" test -b "/dev/disk/by-id/dm-uuid-mpath-$single_wwid"
check "reconfigure succeeds" multipathd reconfigure

# ---- queries work while pathd is stopped, as during a package upgrade ----

check "the recreated map has two paths" wait_until 20 has_active "$map" 2
end_pathd
# The kernel knows the priorities only with scsi_dh_alua.
equals "multipath -ll matches multipath-tools without pathd" "$(multipath -ll | sed 's/prio=[0-9]*//' | plain)" \
	"$(multipath.original -ll 2>/dev/null | sed 's/prio=[0-9]*//' | plain)"
equals "multipath -ll lists all paths without pathd" "$(multipath -ll | grep -c 'active ready running$')" 5
check "multipath -C and -c work without pathd" eval 'multipath -C "$map" && multipath -c "/dev/$disk"'
