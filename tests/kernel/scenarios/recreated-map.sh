#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# pathd runs alongside iscsid, and other programs create maps on its disks: the original multipath, and dmsetup.
[ "${KERNEL:-}" = qemu ] || kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
needs iscsid multipath
traffic_iops=2

device() { # PATH LUN: prints MAJOR:MINOR
	local disk
	disk=$(readlink -e "/dev/disk/by-path/ip-10.0.$1.2:3260-iscsi-$iqn-lun-$2")
	cat "/sys/block/${disk##*/}/dev"
}
create() { # NAME WWID DEVICE…: the map does not queue
	dmsetup create "$1" --uuid "mpath-$2" --table "0 131072 multipath 0 0 1 1 round-robin 0 $(($# - 2)) 1 $(printf '%s 1 ' "${@:3}")"
}
remove() { settle && dmsetup remove --retry "$1" && wait_until 10 is_removed; } # NAME
is_removed() { ctl status --json | grep "removed by an administrator"; }
names() { dmsetup ls --target multipath | cut -f1 | sort | xargs; }
is_managed() { # NAME [PATHS]
	[[ $(dmsetup table "$1") == *queue_if_no_path* ]] && has_active "$1" "${2:-2}" && [ "$(maps)" = "$1" ] && [ "$(names)" = "$1" ]
}
is_healthy() { is_managed "$1" && ctl status --check; } # NAME

network 3
start_udev
lio_disk one 64
lio_disk bee 64
lio_target "$iqn" 3 one
lio_lun 1 1 bee
wwid=$(lio_wwid one)
start_iscsid
start_a
printf '%s\n' 'defaults {' 'find_multipaths yes' 'user_friendly_names yes' '}' \
	'devices {' 'device {' 'vendor "LIO-ORG"' 'product ".*"' 'hardware_handler "0"' '}' '}' >/etc/multipath.conf
for k in 1 2; do iscsiadm -m node -T "$iqn" -p "10.0.$k.2" -o new >/dev/null; done
check "iscsid logs in" iscsiadm -m node -L all
check "the LUN with two paths gets a map" wait_map 2 20 || exit
settle
disks=("$(device 1 0)" "$(device 2 0)")
other=$(device 1 1)

# ---- the original multipath ----

check "multipath -F removes the map" eval 'multipath -F && wait_until 10 is_removed'
multipath >&2
check "pathd manages the map that multipath creates, under its name" wait_until 20 is_healthy mpatha || exit
map=mpatha
start_traffic 600 || not_ok "background I/O starts" "$(tail -1 "$work/fio.log")"
for k in 1 2; do
	fault refuse on $k
	check "path $k fails" wait_until 30 has_active mpatha 1
	fault refuse off $k
	check "path $k returns" wait_until 30 has_active mpatha 2
done
stop_traffic "no I/O error, and all data is verified"
multipath -q -r >&2
settle
check "the map queues after multipath -q -r" is_managed mpatha

# ---- races ----

for round in 1 2 3; do
	settle
	dmsetup remove --retry mpatha && create mpatha "$wwid" "${disks[@]}"
	check "round $round: pathd keeps and manages a map that follows the removal immediately" wait_until 20 is_healthy mpatha
done
settle
kill -STOP "$pathd_pid"
dmsetup remove --retry mpatha && create unnoticed "$wwid" "${disks[@]}"
exec {user}</dev/mapper/unnoticed
kill -CONT "$pathd_pid"
check "pathd manages an open map whose creation it has missed" wait_until 20 eval 'dmsetup table unnoticed | grep queue_if_no_path'
check "the status reports the different name" wait_until 60 has_problem map-load-failed
equals "the open map keeps its name" "$(names)" unnoticed
check "pathctl map rename accepts that name" ctl map rename mpatha unnoticed
check "the map is then healthy" wait_until 20 is_healthy unnoticed
dmsetup rename unnoticed other
check "the status reports the next rename" wait_until 60 has_problem map-load-failed
exec {user}<&-
check "pathd restores its name after the last close" wait_until 30 is_healthy unnoticed
ctl map rename unnoticed mpatha >&2

end_pathd
settle
dmsetup remove --retry mpatha && create data "$wwid" "${disks[@]}"
exec {user}</dev/mapper/data
start_a {user}<&-
check "an open map that was created while no daemon ran keeps its name" wait_until 20 is_healthy data
exec {user}<&-

# ---- maps with wrong disks ----

remove data
create mixed "$wwid" "${disks[0]}" "$other"
check "an adopted map gets the missing disk of its LUN" wait_until 20 is_healthy mixed
intact check "it loses the disk of another LUN" eval '! dmsetup table mixed | grep -w "$other"'

remove mixed
create stale 36001405ffff "${disks[@]}"
check "a map with the WWID of another LUN is reported" wait_until 20 has_problem conflicting-service stale
ctl rescan --all >&2
check "a rescan reports that the disks are in use" wait_until 20 eval 'ctl status --json | grep "was not created"'
intact equals "pathd creates no second map on them" "$(names)" stale
check "it does not adopt that map" eval '! dmsetup table stale | grep queue_if_no_path'
settle
dmsetup remove --retry stale
check "pathd creates its map when the disks are free" wait_until 30 is_healthy mixed

remove mixed
create single "$(lio_wwid bee)" "$other"
check "a map on a LUN with one path is adopted too" wait_until 20 has_usable single 1
settle
check "that map can be removed" ctl lun detach --map-only single

# ---- a cluster disk ----

ctl rescan --all >&2
wait_until 20 has_active mixed 2
check "the LUN becomes a cluster disk" ctl pr join mixed
remove mixed
create shared "$wwid" "${disks[@]}"
map=shared
check "an adopted cluster disk has a key on both paths" wait_until 20 eval 'has_usable shared 2 && has_registered 2'
check "writes succeed" write 20
start_node b 2
on b ctl login "$iqn" --portal 10.0.3.2 --no-discovery >/dev/null
join_disk one b
exits "node b fences node a" 0 on b pr fence a
check "node a reports that it is fenced" wait_until 10 is_state fenced
settle
dmsetup remove --retry shared
check "the removal is reported" wait_until 10 eval '[ "$(map_field shared device)" = null ] || [ -z "$(map_field shared device)" ]'
create fenced "$wwid" "${disks[@]}"
check "pathd blocks a map that is created on the fenced node" wait_until 20 eval 'has_active fenced 0 && ctl map show fenced'
equals "the node has no key" "$(registrations a)" 0
end_node b

# ---- coexist-with-multipathd ----

end_pathd
settle
dmsetup remove_all
start_pathd - <<<$'[daemon]\ncoexist-with-multipathd = yes'
check "pathd logs in itself" ctl login "$iqn" --portal 10.0.3.2 --no-discovery
create theirs "$(lio_wwid bee)" "$other"
settle
ctl rescan --all >&2
check "with coexist-with-multipathd, pathd leaves a new map alone" eval '! maps | grep theirs && ! dmsetup table theirs | grep queue_if'
kill -KILL "$iscsid_pid"
wait "$iscsid_pid" 2>/dev/null || :
