#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# With default settings, a write that the target still holds is not resent so early that it overwrites newer data.
# In each situation, the application waits for its slow write, and then overwrites the block.
# Usage: early-resend.sh single|passthrough|stall|slow
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"

write() { echo "$1" | dd of="/dev/mapper/$map" bs=4k conv=sync,notrunc oflag=direct status=none; } # TEXT
# Like a guest with device='lun', which retries after an error.
pass_through() { # TEXT
	echo "$1" | dd of="$work/block" bs=512 conv=sync status=none
	for _ in {1..300}; do
		sg_raw -t 60 -s 512 -i "$work/block" "/dev/mapper/$map" 2a 00 00 00 00 00 00 00 01 00 >&2 && return
		nap 0.2
	done
	return 1
}
prefers_first_path() { dmsetup table "$map" | grep -q ' 2 1 [a-z]'; }
attach() { # PATHS
	local path
	start_pathd && log_in "$1" >&2 && wait_map "$1" 20 || return
	if [ "$1" = 2 ]; then
		path=$(ctl path list --json | jq -r '.paths[] | select(.portal == "10.0.1.2:3260") | .name')
		ctl policy set "$map" failover --preferred "$path" >&2 && wait_until 5 prefers_first_path || return
	fi
	settle
	nap 15 || true
}
reset_first_path() {
	fault reset on 1
	sg_turs "/dev/$(disks_of 1)" >&2 & # the reset needs a packet
}

# ---- an unverified target, which executes the write "slow MS;" that much later ----

scripted() { "$PATHD_SOURCE/tests/targets/scripted/scripted-target" --send "$work/scripted" "$@"; }
has_unfinished() { [ "$(scripted unfinished 0 | cut -d' ' -f3)" = "$1" ]; } # COUNT
serve_scripted() { # OPTION…
	spawn scripted.log nsenter --net=/run/netns/tgt "$PATHD_SOURCE/tests/targets/scripted/scripted-target" \
		--control "$work/scripted" --name "$iqn" --set late_writes=true --port 10.0.1.2:3260 "$@"
	wait_until 60 test -S "$work/scripted"
}
scripted_has_new_data() { wait_until 300 has_unfinished 0 && [ "$(scripted byte 0 0 | cut -d' ' -f3)" = 6e ]; }

# ---- two LIO gateways in front of one volume; the first needs MS for a write ----

has_delayed_writes() { [ "$(dmsetup status --noflush c1 | cut -d' ' -f5)" = "$1" ]; } # COUNT
serve_gateways() { # MS
	local k
	load_modules loop dm-mod dm-delay
	truncate -s 64M /tmp/volume
	loop=$(losetup --find --show /tmp/volume)
	dmsetup create c1 --table "0 131072 delay $loop 0 0 $loop 0 $1" &&
		dmsetup create c2 --table "0 131072 delay $loop 0 0" || return
	for k in 1 2; do
		lio_block_disk "c$k" "/dev/mapper/c$k"
		echo serial-a1 >"$lio/core/iblock_0/c$k/wwn/vpd_unit_serial"
	done
	lio_target "$iqn" 2
	lio_lun 1 0 c1 && lio_lun 2 0 c2
}
volume_has_new_data() {
	wait_until 600 has_delayed_writes 0 && nap 1
	[ "$(dd if="$loop" bs=4k count=1 iflag=direct status=none | head -n 1)" = new ]
}

# ---- the situations ----

last_path() {
	check "a map with one path is created" eval 'serve_scripted && attach 1' || return
	{ write "slow 4000;" && write new; } &
	writer=$!
	wait_until 10 has_unfinished 1 && reset_first_path
	nap 0.2
	fault reset off 1
	check "the writes succeed" wait $writer
	intact check "a reset of the last path leaves the newer data" scripted_has_new_data
}
passthrough() {
	local began
	check "a map with two paths is created" eval 'serve_scripted --port 10.0.2.2:3260 --tag-per-portal && attach 2' || return
	{ pass_through "slow 4000;" && pass_through new; } &
	writer=$!
	wait_until 10 has_unfinished 1 && fault black on 1
	check "the writes succeed" wait $writer
	intact check "a silence during a write through SG_IO leaves the newer data" scripted_has_new_data

	fault black off 1
	nap 200 # until the path is no longer marginal
	check "the path recovers" wait_until 60 has_active "$map" 2 || return
	fault black on 1
	ctl rescan --all >&2 &
	began=$(uptime_ms)
	check "a read succeeds while pathd has a command on the silent path" \
		dd if="/dev/mapper/$map" of=/dev/null bs=4k count=1 iflag=direct status=none
	at_most "pathd's own command does not delay that failover (ms)" $(($(uptime_ms) - began)) 5000
}
stalled_daemon() {
	check "a map with two paths is created" eval 'serve_gateways 12000 && attach 2' || return
	{ write old && write new; } &
	writer=$!
	wait_until 5 has_delayed_writes 1
	kill -STOP "$pathd_pid"
	reset_first_path
	nap 18 # less than the watchdog allows
	kill -CONT "$pathd_pid"
	check "the writes succeed" wait $writer
	intact check "a reset while the daemon is stalled leaves the newer data" volume_has_new_data
}
slow_disk() {
	check "a map with two paths is created" eval 'serve_gateways 40000 && attach 2' || return
	{ write old && write new; } &
	writer=$!
	wait_until 5 has_delayed_writes 1 && reset_first_path
	check "the writes succeed" wait $writer
	intact check "a reset during a write of 40 s on LIO leaves the newer data" volume_has_new_data
}

network 2
start_udev
case $1 in
single) last_path ;;
passthrough) passthrough ;;
stall) stalled_daemon ;;
slow) slow_disk ;;
esac
