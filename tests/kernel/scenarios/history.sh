#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A loose cable affects three maps. It is one incident in the history, the log and the metrics.
# The history also shows an outage, and what has happened while pathd was dead.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs jq mkfs.ext4

metrics() { PATHD_SOCKET=$pathd_run/pathd.sock "$scenario_build/tools/pathd-metrics" --no-histograms </dev/null; }
has_all_paths() { json_matches 0 '.counts | .maps_ok == 3 and .paths_usable == 6' ctl status; }

network 2
start_udev
load_modules ext4
for disk in a1 a2 a3; do lio_disk $disk 16; done
lio_target "$iqn" 2 a1 a2 a3
pathd_options=(--log-level warning)
start_pathd
check "login succeeds" log_in 2 --persistent
check "all maps have two paths" wait_until 10 has_all_paths || exit
settle
check "a map is mounted" eval 'mkfs.ext4 -qE lazy_itable_init=0 /dev/mapper/mpath0 && mount -m /dev/mapper/mpath0 /run/db' || exit
nap 30
equals "a healthy host has no incident" "$(ctl history)" "no incidents"

warnings=$(wc -l <"$work/pathd.log")
for _ in {1..6}; do
	fault carrier on 2 && nap 5
	fault carrier off 2 && nap 15
done
equals "the cable is one series of the metrics" "$(metrics | grep -c '^pathd_incident{.*what="interface i2".* 1$')" 1
nap 400
check "the history counts the losses" grep -E 'interface i2: has lost its carrier 6 times$' <(ctl history)
equals "the series ends" "$(metrics | grep -c '^pathd_incident{')" 0
equals "the cable is one incident in the log, with a warning for its loss and one for its flapping" "$(tail -n +$((warnings + 1)) "$work/pathd.log" | cut -d: -f2,3 | uniq -c | xargs)" "2 incident 1: interface i2"
kill_pathd
start_pathd
check_json "the next daemon lists it with its effect" 0 '[.incidents[] | select(.what != "pathd") | [.object, .volume_count, .paths_usable, .errors, .end_us > .start_us]] ==
	[["i2", 3, 1, 0, true]]' ctl history

for k in 1 2; do fault refuse on $k; done
nap 1
dd if=/dev/zero of=/run/db/file bs=4k count=1 conv=fsync status=none &
nap 20
for k in 1 2; do fault refuse off $k; done
wait $!
nap 10
ctl history >&2
check "the history of a mount point shows how long I/O waited" \
	grep -E 'had as few as 0 of 2 paths; I/O waited up to about [12][0-9]s \(/run/db\); no I/O error was seen' <(ctl history /run/db)
check_json "--since omits the earlier incident" 0 '[.incidents[].kind] == ["node", "target"]' ctl history --since 2min
nap 100

# ---- both connections break while pathd is dead ----

killed_us=${EPOCHREALTIME/./}
kill_pathd
for k in 1 2; do fault reset on $k; done
dd if=/dev/zero of=/run/db/file bs=4k count=1 conv=fsync status=none &
writer=$!
nap 60
check "a write waits while pathd is dead" kill -0 $writer
start_pathd
check "it completes after the start" wait $writer
ctl history >&2
check_json "the history has the gap, and the paths that were down" 0 ".incidents[3] |
	[.what, .volume_count, .paths, .paths_usable] == [\"pathd\", 3, 2, 0] and (.reason | test(\"10.0.1.2.*10.0.2.2|10.0.2.2.*10.0.1.2\")) and
	(.start_us - $killed_us | . > -15e6 and . < 5e6) and .end_us > $killed_us + 60e6" ctl history
umount /run/db
