#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks each row of the table "Changes by other programs" in pathd(8), with default settings.
# read-only.sh checks `blockdev --setro`.
. "$(dirname "$0")/../lib.sh" "$@"

table() { dmsetup table "$map"; }
queues() { [[ $(table) == *queue_if_no_path* ]]; }
reported() { has_event map-changed-externally "$1"; } # PATTERN
reports() { event_count map-changed-externally; }
is_over() { ! kill -0 "$1"; } 2>/dev/null # PID
exists() { dmsetup info "$map" >/dev/null 2>&1; }
is_suspended() { [ "$(dmsetup info -c --noheadings -o suspended "$map")" = Suspended ]; }
reread() { udevadm trigger --action=change "/dev/$(basename "$(realpath "/dev/mapper/$map")")"; } # saves the wait for the next check
outage() { fault refuse "$1" 1 && fault refuse "$1" 2; } # on|off
start_reader() {
	dd "if=/dev/mapper/$map" of=/dev/null bs=4k count=1 iflag=direct 2>/dev/null &
	reader=$!
}

network 2
start_udev
load_modules ext4
lio_disk one 64
lio_target "$iqn" 2 one
start_pathd
log_in 2 >/dev/null
check "a map with two paths is created" wait_map 2 6 || exit
original=$(table)
disk=$(disks_of 1)
number=$(<"/sys/block/$disk/dev")

# ---- messages ----

mkfs.ext4 -q "/dev/mapper/$map"
mount "/dev/mapper/$map" /mnt
settle
outage on
start_reader
check "both paths fail" wait_until 6 has_active "$map" 0
for action in add change; do
	check "udevadm trigger --action=$action does not block udev" timeout 60 udevadm trigger --settle --action=$action "/dev/mapper/$map"
	check "the mounted map stays ready" eval '! udevadm info "/dev/mapper/$map" | grep SYSTEMD_READY=0'
done
equals "pathd's own changes are not reported" "$(reports)" 0
dmsetup message "$map" 0 fail_if_no_path
check "fail_if_no_path ends the waiting read" wait_until 3 is_over $reader
check "it is reported" wait_until 3 reported "disabled queue_if_no_path"
equals "the map is failing" "$(map_field "$map" state)" failing
check "the file system can be unmounted" timeout 60 umount /mnt
check "the map still does not queue" eval '! queues'
dmsetup message "$map" 0 "reinstate_path $number"
check "reinstate_path is reported" wait_until 3 reported "path states"
check "it is reverted" wait_until 3 has_active "$map" 0
outage off
check "the paths return" wait_until 6 has_active "$map" 2
check "the map queues again" wait_until 3 queues

before=$(reports)
dmsetup message "$map" 0 fail_if_no_path # as multipathd does on exit
check "fail_if_no_path is reverted on a working map" wait_until 6 queues
equals "that is reported" "$(reports)" $((before + 1))
before=$(failures "$map")
dmsetup message "$map" 0 "fail_path $number"
check "a path returns after fail_path" wait_until 6 has_active "$map" 2
check "that is reported as a failed path" eval 'ctl events --past | grep "up -> failed"'

# ---- tables and names ----

dmsetup reload "$map" --table "0 131072 multipath 0 0 1 1 round-robin 0 1 1 $number 1"
dmsetup resume "$map"
check "a multipath table is reverted" wait_until 3 eval '[ "$(table)" = "$original" ]'
check "that is reported" reported "loaded a device-mapper table"
dmsetup rename "$map" other
check "a rename is reverted" wait_until 3 exists
check "that is reported" reported "renamed"

settle
before=$(event_count map-changed-externally restored)
dmsetup suspend "$map"
check "status reports a suspended map" wait_until 6 has_problem map-changed-externally suspended
refused "a policy that needs another table is accepted, but deferred" '"deferred": true' 0 \
	ctl policy set "$map" failover --json
nap 1
check "the map stays suspended" is_suspended
dmsetup resume "$map"
check "the table is loaded after the resume" wait_until 3 eval '[ "$(table)" != "$original" ]'
check "the problem ends" wait_until 3 ctl status
equals "no other change is reported" "$(event_count map-changed-externally restored)" "$before"
check "the map still queues" queues

# ---- disks and sysfs ----

echo 77 >"/sys/block/$disk/device/timeout"
reread
nap 1
equals "a sysfs setting is kept" "$(<"/sys/block/$disk/device/timeout")" 77
equals "doctor accepts it, because command-timeout is not set" "$(ctl doctor --all | grep -c device/timeout)" 0
echo 1 >"/sys/block/$disk/device/delete"
check "a deleted disk is reported" wait_until 3 reported "deleted the disk"
check "its path fails" wait_until 3 has_event path-failed "deleted the disk"
check "the disk is recreated" wait_until 6 eval 'has_active "$map" 2 && [ -n "$(disks_of 1)" ]'

# ---- the escapes from a hung map ----

settle
# shellcheck disable=SC2217 # keeps the map open
sleep 600 <"/dev/mapper/$map" &
user=$!
outage on
start_reader
check "both paths fail again" wait_until 6 has_active "$map" 0
dmsetup wipe_table --noflush --nolockfs "$map"
check "wipe_table ends the waiting read" wait_until 3 is_over $reader
check "status reports it" wait_until 3 has_problem map-changed-externally "replaced"
outage off
kill_pathd
start_pathd
check "the next daemon reports it too" wait_until 6 has_problem map-changed-externally "replaced"
equals "the table stays wiped although the paths work" "$(table | xargs)" "0 131072 error"
equals "the wiped map is failing" "$(map_field "$map" state)" failing
kill $user
wait $user
check "the device can be removed" dmsetup remove --retry "$map"
check "that is reported" wait_until 3 reported "removed the map"
check "a rescan recreates the map" eval 'ctl rescan --all && wait_map 2 6'
check "no problem remains" wait_until 3 ctl status

settle
outage on
start_reader
check "both paths fail a third time" wait_until 6 has_active "$map" 0
timeout 60 dmsetup remove --force --retry "$map"
check "remove --force ends the waiting read" wait_until 3 is_over $reader
outage off
check "the sessions return" wait_until 6 eval '[ "$(ctl path list --json | jq "[.paths[] | select(.state == \"up\")] | length")" = 2 ]'
check "the map stays removed" eval '! exists'
check "status reports the removed map" eval 'ctl status --json | grep "removed by an administrator"'
