#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests pathd's multipath and multipathd front ends with real disks. Their output must match that of
# Debian's tools for the same maps, and Debian's client must work with pathd's multipathd. Then grows and
# removes volumes as container storage drivers do.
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
check "its socket waits" wait_until 20 grep -q /storage/multipathd /proc/net/unix
check "pathd starts beside it" start_pathd
check "who asks starts it" multipathd show daemon
check "then there is the other socket" wait_until 20 test -S /run/multipathd.socket
check "pgrep finds it" pgrep -x multipathd
check "log in" log_in 2
check "two maps" wait_until 20 eval '[ "$(dmsetup ls --target multipath | wc -l)" = 2 ]'
map=$(maps | head -1)
check "with two paths each" wait_until 20 eval \
	'[ "$(multipathd show maps raw format %N | sort -u)" = 2 ]'
settle

# ---- the output matches multipath-tools ----

# Ignore the known differences: column padding, policy names and the order of path groups.
plain() { sed -e "s/policy='[^']*'//" -e 's/  *$//' -e 's/\([^ ]\)  */\1 /g' | sort; }
their=$(multipath.original -ll 2>/dev/null | plain)
equals "the tree is Debian's" "$(multipath -ll | plain)" "$their"
equals "Debian's client speaks to ours" "$(multipathd.original show maps raw format "%n %d")" \
	"$(multipathd show maps raw format "%n %d")"
equals "os-brick finds disks" "$(multipathd show paths raw format "%d" | sort | tr '\n' ' ')" \
	"$(disks_of | tr ' ' '\n' | sort | tr '\n' ' ')"
wwid=$(map_field "$map" identity)
disk=$(multipathd show paths raw format "%d %m" | awk -v map="$map" '$2 == map { print $1; exit }')
device=$(multipathd show maps raw format "%n %d" | awk -v map="$map" '$1 == map { print $2 }')
equals "udev and we name a unit alike" "$(/lib/udev/scsi_id --page 0x83 --whitelisted "/dev/$disk")" "$wwid"
check "the map by its device" eval 'multipath -C "$device" && multipath -C "/dev/$device" && multipath -C "/dev/mapper/$map"'
equals "a path" "$(multipath -c "/dev/$disk")" 'DM_MULTIPATH_DEVICE_PATH="1"'

# ---- a volume grows ----

for name in $(maps); do
	[ "$(map_field "$name" serial)" != serial-one ] || grown=$name
done
lio_resize one 96
for name in $(disks_of); do
	echo 1 >"/sys/block/$name/device/rescan"
done
equals "resized" "$(multipathd resize map "$grown")" ok
equals "when it says so" "$(blockdev --getsize64 "/dev/mapper/$grown")" $((96 << 20))

# ---- failing a path manually, and removing a volume ----

equals "a path is failed" "$(multipathd fail path "$disk")" ok
check "in the kernel" wait_until 10 has_active "$map" 1
equals "and let in again" "$(multipathd reinstate path "$disk")" ok
check "there, too" wait_until 20 has_active "$map" 2

check "a file system" eval 'mkfs.ext4 -q "/dev/mapper/$map" && mount "/dev/mapper/$map" /mnt'
refused "a map in use stays" "map in use" 1 multipath -f "$map"
refused "the daemon says so, too" "^map or partition in use$" 1 multipathd del map "$map"
umount /mnt
check "then it goes" multipath -f "/dev/mapper/$map"
check "from the kernel" eval '! dmsetup info "$map"'
equals "and from all lists" "$(multipathd show maps raw format %n; multipath -l "$map")" "$(maps | grep -vx "$map")"
refused "once more, and it is gone" "is not a valid argument" 1 multipath -f "/dev/$device"
check "it is made again" multipath -r
check "with its name" wait_until 20 test -b "/dev/mapper/$map"
