#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# fsync() on a map sends SYNCHRONIZE CACHE to a LUN that has a write cache, whatever the kernel has assumed before.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/maps.sh"

scripted() { "$PATHD_SOURCE/tests/targets/scripted/scripted-target" --send "$work/scripted" "$@"; }
flushes() { scripted flushes 0 | cut -d' ' -f3; }
writes() { echo data | dd of="/dev/mapper/$map" bs=4k conv=sync,fsync,nocreat oflag=direct status=none; }
fsync_flushes() {
	local before
	before=$(flushes)
	writes && [ "$(flushes)" -gt "$before" ]
}
is_read_only() { [ "$(blockdev --getro "/dev/mapper/$map")" = "$1" ]; } # 0|1
rescan_disks() { for disk in $(disks_of); do echo 1 >"/sys/block/$disk/device/rescan"; done; }
protect() { scripted readonly 0 yes >&2 && rescan_disks && ctl rescan --all >&2 && wait_until 3 is_read_only 1 && settle; }
unprotect() { scripted readonly 0 no >&2 && ctl rescan --all >&2 && wait_until 3 is_read_only 0 && settle; }
# New disks have no cache mode that pathd has set.
log_in_again() {
	[ -z "${map:-}" ] || ctl logout --all >&2
	log_in 2 >&2 && wait_map 2 20 && settle || { not_ok "a map with two paths is created" "$(ctl status)"; exit 1; }
}
rescan_without_mode_sense() {
	local disk
	scripted fault 0 1a -1 02 2 04 0c >&2 && scripted fault 0 5a -1 02 2 04 0c >&2 || return
	rescan_disks
	scripted heal 0 >&2
	for disk in $(disks_of); do [ "$(<"/sys/block/$disk/queue/write_cache")" = "write through" ] || return; done
}
load_same_table() { dmsetup reload "$map" --table "$(dmsetup table "$map")" && dmsetup resume "$map"; }

network 2
start_udev
spawn scripted.log nsenter --net=/run/netns/tgt "$PATHD_SOURCE/tests/targets/scripted/scripted-target" \
	--control "$work/scripted" --port 10.0.1.2:3260 --port 10.0.2.2:3260 --name "$iqn" --set write_cache=false
wait_until 60 test -S "$work/scripted" || exit 1
start_pathd

log_in_again
check "a LUN without a cache gets no flushes" eval 'writes && ! fsync_flushes'
scripted set write_cache true >&2
ctl rescan --all >&2
intact check "it gets them after its cache is enabled" wait_until 2 fsync_flushes

log_in_again
check "a rescan during which MODE SENSE fails makes the disks write-through" rescan_without_mode_sense
check "pathd loads another table" ctl policy set "$map" failover
intact check "the LUN still gets flushes" fsync_flushes

log_in_again
check "such a rescan precedes another program's table load" eval 'rescan_without_mode_sense && load_same_table'
intact check "pathd restores the flushes" wait_until 2 fsync_flushes

log_in_again
end_pathd
check "both happen while no daemon runs" eval 'rescan_without_mode_sense && load_same_table && writes && ! fsync_flushes'
start_pathd
intact check "the next daemon restores the flushes" wait_until 2 fsync_flushes

scripted readonly 0 yes >&2
log_in_again
check "a LUN is write-protected at the login" is_read_only 1
check "it becomes writable" unprotect
intact check "it gets flushes" wait_until 2 fsync_flushes
check "it is protected, and becomes writable again" eval 'protect && unprotect'
intact check "it still gets flushes" wait_until 2 fsync_flushes

listen
nap 10
equals "pathd then loads no further table" "$(loads "$map")" 0
check "the status is ok" ctl status --check

scripted unset write_cache >&2
scripted fault 0 35 -1 02 5 20 00 >&2
log_in_again
check "without a caching page, fsync succeeds on a LUN that rejects flushes" writes
scripted heal 0 >&2
log_in_again
intact check "without a caching page, a LUN that accepts flushes gets them" fsync_flushes

scripted set write_cache true >&2
ctl logout --all >&2
printf '[claim]\nexclude = */*\n' >>"$work/pathd.conf"
ctl reload >&2
log_in 2 >&2
check "an excluded LUN has plain disks" wait_until 5 eval '[ "$(disks_of | wc -w)" = 2 ]'
settle
nap 5
rescan_without_mode_sense
for disk in $(disks_of); do
	intact equals "a plain disk keeps its flushes when MODE SENSE fails" "$(<"/sys/block/$disk/queue/write_cache")" "write back"
done
