#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests how long pathd-shutdown waits, and for what, on a fake host with four maps: "busy" is written to
# continuously, "lost" has no path, and "root" holds the root file system and has no path either.
# "other" has no path and belongs to multipathd.
set -u
source=${PATHD_SOURCE:-$(cd "$(dirname "$0")/../.." && pwd)}
work=$(mktemp -d)
writer='' script=''
trap '[ -z "$writer" ] || kill "$writer"; [ -z "$script" ] || kill -- "-$script" 2>/dev/null; rm -rf "$work"' EXIT
. "$source/tests/lib/checks.sh"
needs unshare setsid
if ! unshare --mount true 2>/dev/null; then
	echo "skip shutdown: a mount namespace"
	exit 77
fi

# ---- the fake host ----

mkdir -p "$work/bin" "$work/run/pathd"
for map in 6:other 7:busy 8:lost 9:root; do
	device=dm-${map%:*}
	mkdir -p "$work"/{block/$device/{dm,slaves},class/$device}
	echo "mpath-${map%:*}" >"$work/block/$device/dm/uuid"
	echo "${map#*:}" >"$work/block/$device/dm/name"
	echo "4095:${map%:*}" >"$work/class/$device/dev"
done
program() { { echo '#!/bin/bash'; cat; } >"$work/bin/$1" && chmod +x "$work/bin/$1"; } # NAME: reads the script from standard input
program systemctl <<'SCRIPT'
[ "$1" != is-system-running ] || echo stopping
SCRIPT
program findmnt <<'SCRIPT'
[ "${!#}" != / ] || echo 4095:9 /dev/mapper/renamed
SCRIPT
program lsblk <<'SCRIPT'
[ "${!#}" != /dev/block/4095:9 ] || printf '%s\n' dm-9 sda
SCRIPT
program pathctl <<'SCRIPT'
[ "$2" != list ] || exec printf '%s\n' DEVICE dm-7 dm-8 dm-9
echo "pathctl $*" >>"${0%/*}/calls"
exit 1
SCRIPT
program dmsetup <<'SCRIPT'
case $1 in
status)
	echo "busy: 0 8 multipath 2 0 0 0 1 1 A 0 1 0 8:0 A 0"
	echo "lost: 0 8 multipath 2 0 0 0 1 1 E 0 1 0 8:16 F 1"
	echo "other: 0 8 multipath 2 0 0 0 1 1 E 0 1 0 8:48 F 1"
	echo "root: 0 8 multipath 2 0 0 0 1 1 E 0 1 0 8:32 F 1" ;;
table) grep -qsx "$2 fail_if_no_path" "${0%/*}/calls" || echo "0 8 multipath 1 queue_if_no_path 0 1 1" ;;
info) echo 1 ;; # time open
message) echo "$2 $4" >>"${0%/*}/calls" ;;
esac
SCRIPT
unwritten() { printf '%s\n' "MemTotal: 8000000 kB" "Dirty: $1 kB" "Writeback: 0 kB" >"$work/meminfo"; } # KIB
write_on() {
	local sectors=0
	while sleep 0.3; do
		echo "0 0 0 0 0 0 $((sectors += 8)) 0 0 0 0" >"$work/block/dm-7/stat"
	done
}

# ---- shutdown ----

start_shutdown() {
	PATH=$work/bin:$PATH setsid unshare --mount bash -c '
		mount --bind "$1/block" /sys/block && mount --bind "$1/class" /sys/class/block &&
			mount --bind "$1/meminfo" /proc/meminfo && mount -n --bind "$1/run" /run && exec bash "$2" 1
	' - "$work" "$source/tools/shutdown/pathd-shutdown" >&2 &
	script=$!
}

write_on &
writer=$!
unwritten 500000
start_shutdown
sleep 9
check "pathd-shutdown waits while there is much dirty data" kill -0 $script
check "it has announced the shutdown to the daemon" test -e "$work/run/pathd/shutdown"
unwritten 100
for ((i = 0; i < 60; i++)); do
	kill -0 $script 2>/dev/null || break
	sleep 1
done
refused "pathd-shutdown does not wait indefinitely for a continuous writer" "No such process" 1 kill -0 $script
equals "queueing is disabled on a map without paths, except on the root map and multipathd's" \
	"$(sed '/pathctl/,$d' "$work/bin/calls" | sort -u)" "lost fail_if_no_path"
check "it is disabled on a working map only after the logout" grep -qx "busy fail_if_no_path" "$work/bin/calls"
equals "the root map and multipathd's still queue" "$(grep -E '^(root|other) ' "$work/bin/calls")" ""
equals "pathd-shutdown runs logout --all" "$(grep pathctl "$work/bin/calls")" "pathctl logout --all"

# ---- a slow host, on which "first" can be removed only after "slow" ----

for volume in 4:first 5:slow; do
	device=dm-${volume%:*}
	mkdir -p "$work"/{block/$device/dm,class/$device,class/dm-7/holders/$device}
	echo "${volume#*:}" >"$work/block/$device/dm/name"
	echo "4095:${volume%:*}" >"$work/class/$device/dev"
done
program dmsetup <<'SCRIPT'
holders=/sys/class/block/dm-7/holders
case $1-${3:-} in
info-*) echo 0 ;;
remove-slow) sleep 6; rmdir $holders/dm-5 ;;
remove-first) [ ! -e $holders/dm-5 ] && rmdir $holders/dm-4 ;;
esac
SCRIPT
echo precious >"$work/victim"
ln -sf "$work/victim" "$work/run/pathd/shutdown"
start_shutdown
wait $script
equals "a link in the run directory is not followed" "$(<"$work/victim")" precious
equals "a removal that exceeds the timeout is followed by another attempt" "$(ls "$work/class/dm-7/holders")" ""
[ -z "${scenario_failed:-}" ]
