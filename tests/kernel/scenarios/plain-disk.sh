#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A disk that is in use without a map survives an outage, even if another LUN of its session has a map.
. "$(dirname "$0")/../lib.sh" "$@"
needs mkfs.ext4 unshare

find_plain() { plain=$(ctl path list --json | jq -r '.paths[] | select(.lun == 0) | .device') && [ -b "/dev/$plain" ]; }
timeout_is() { # SECONDS
	local seconds
	read -r seconds </sys/class/iscsi_session/session"$(kernel_sessions)"/recovery_tmo
	[ "$seconds" = "$1" ]
}
has_long_timeout() { timeout_is 120; }
has_short_timeout() { timeout_is 30; }
state_is() { local state; read -r state <"/sys/block/$plain/device/state" && [ "$state" = "$1" ]; }
is_down() { ctl session list --json | jq -e '.sessions[0].state | . == "reconnecting" or . == "connecting"'; }
begin_outage() { fault refuse on 1 && wait_until 10 is_down; }
end_outage() { fault refuse off 1 && wait_until 20 state_is running; }
is_waiting() { [[ $(<"/proc/$1/stat") == *") D "* ]] || ! kill -0 "$1"; } # PID; or it has failed
# Starts a write to each file while the session is down; all of them must succeed.
write_in_outage() { # FILE…
	local file writer writers=() status=0
	begin_outage || return
	for file in "$@"; do
		dd if=/dev/zero of="$file" bs=4k count=1 oflag=direct conv=fsync,notrunc status=none &
		writers+=($!)
		wait_until 10 is_waiting $! || status=1
	done
	end_outage || status=1
	for writer in "${writers[@]}"; do
		wait "$writer" || status=1
	done
	return $status
}

network 1
start_udev
load_modules ext4
lio_disk one 32
lio_disk two 16
lio_target "$iqn" 1 one two
start_pathd - <<<$'[claim]\nexclude = */*'
check "login succeeds with both LUNs excluded" log_in 1
check "a session with only excluded disks gets the long timeout" wait_until 10 timeout_is 120
check "the disk of LUN 0 exists" wait_until 10 find_plain || exit
settle
check "a file system is created on the plain disk" mkfs.ext4 -qF -E lazy_itable_init=0 "/dev/$plain"
mkdir "$work/plain"
check "the plain disk is mounted" mount "/dev/$plain" "$work/plain" || exit

printf '[map %s]\nuse = no\n' "$(sed 's/^naa\./3/' "/sys/block/$plain/device/wwid")" >"$work/pathd.conf"
ctl reload >/dev/null
check "the other LUN gets a map" wait_map 1 20 || exit
check "the session keeps the long timeout" has_long_timeout || exit
check_json "the status reports no slow failover" 0 '.slow_failover == []' ctl status
check "the file system and the map survive an outage" write_in_outage "$work/plain/file" "/dev/mapper/$map" || exit
check "the path is active" wait_map 1 20

check "the session fails when the portal refuses connections" begin_outage
dd if=/dev/zero of="$work/plain/file" bs=4k count=1 oflag=direct conv=fsync status=none &
writer=$!
kill_pathd
start_pathd
check "the session recovers after a daemon restart" end_outage
check "the write issued during the outage succeeds" wait $writer
check "the path is active again" wait_map 1 20
check "the new daemon keeps the long timeout" has_long_timeout

check "the plain disk is unmounted" umount "$work/plain"
check "the session gets the short timeout when the excluded disk is unused" wait_until 10 has_short_timeout
check "the plain disk is mounted again" mount "/dev/$plain" "$work/plain" || exit
check "a disk that has just come into use survives an outage" write_in_outage "$work/plain/file" || exit
check "the plain disk is unmounted again" umount "$work/plain"
check "the short timeout is restored" wait_until 10 has_short_timeout

# A read-only mount in another namespace is visible only to an O_EXCL open.
spawn container.log unshare -m sh -c "mount -o ro /dev/$plain $work/plain && exec sleep 3600"
check "a mount in a container is detected" wait_until 20 has_long_timeout
kill "$spawned"
