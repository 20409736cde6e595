#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Powers off a systemd guest with default settings, in virtual time, while a map is mounted at /mnt/data.
#   takeover   the array is silent for 30 s, and a file is not written yet
#   leftover   jobs outlive their service; one saves a file on SIGTERM, one ignores it, and one has the map open
#   dead       the array is silent permanently
#   unused     the same, but the map is not mounted, and a service reads it while it stops
#   late       the array falls silent only when the network stops, and a unit that stops later still uses the map
#   retries    the paths keep returning, but lose all large packets
# Like shutdown.sh, the script runs on the host, as the guest's process 1, and as a service.
here=$(dirname "$(readlink -e "${BASH_SOURCE[0]}")")
# shellcheck source=/dev/null
[ "${1:-}" != run ] || . /out/start

# ---- on the host ----

time_of() { sed -nE "s/^\[ *([0-9]+)\..*$1.*/\1/p" "$work"/logs/*/console; } # PATTERN of a line on the console
finding() { sed -nE "s/.*verdict: $1=([^\r]*).*/\1/p" "$work"/logs/*/console; }  # NAME
check_after_shutdown() { # SITUATION
	local ended took_s
	ended=$(time_of 'reboot: (Power down|System halted)')
	check "$1: the host powers off" test -n "$ended" || return
	took_s=$((ended - $(time_of 'the poweroff begins')))
	echo "# powered off after $took_s s" >&2
	case $1 in
	takeover | leftover)
		intact equals "$1: the file is on the LUN" "$(finding orders)" "the last order"
		equals "$1: the file system was unmounted cleanly" "$(finding dirty)" 0
		at_most "$1: time to power off (s)" $took_s 150
		[ "$1" != leftover ] || equals "leftover: a user of the device is stopped after the unmount" "$(finding mounts)" 0
		;;
	dead | retries) check "$1: the shutdown has waited for 180 s ($took_s s)" test $took_s -ge 180 -a $took_s -le 360 ;;
	unused) at_most "unused: time to power off (s)" $took_s 60 ;;
	esac
}
if [ "${PATHD_GUEST:-}" != yes ]; then
	work=$(mktemp -d) || exit 1
	trap 'rm -rf "$work"' EXIT
	# shellcheck source=tests/lib/checks.sh
	. "$here/../../lib/checks.sh"
	needs debugfs
	PATHD_KERNEL_LOGS=$work/logs "$here/../boot" --virtual-time --keep --init --mem 768 "$0" init "$1"
	status=$?
	[ $status -ne 0 ] || check_after_shutdown "$1"
	if [ $status -eq 1 ] || [ -n "${scenario_failed:-}" ]; then
		tail -n 60 "$work"/logs/*/console >&2
		[ -z "${PATHD_KERNEL_LOGS:-}" ] || cp -r "$work/logs/." "$PATHD_KERNEL_LOGS"
	fi
	exit $status
fi

# ---- as process 1 ----

if [ "$1" = init ]; then
	# shellcheck source=tests/kernel/systemd.sh
	. "$here/../systemd.sh"
	make_machine
	echo "$2" >/situation
	# It reads the LUN when the network has stopped.
	cat >/verdict <<-'SCRIPT'
		echo "verdict: orders=$(debugfs -R 'cat /orders' /tmp/one.img 2>/dev/null)" >/dev/kmsg
		echo "verdict: dirty=$(debugfs -R features /tmp/one.img 2>/dev/null | grep -c needs_recovery)" >/dev/kmsg
	SCRIPT
	unit verdict.service <<-'UNIT'
		[Unit]
		DefaultDependencies=no
		After=tmp.mount local-fs.target
		Before=networking.service shutdown.target
		Conflicts=shutdown.target
		[Service]
		Type=oneshot
		RemainAfterExit=yes
		ExecStop=/bin/sh /verdict
	UNIT
	# It stands for the array, so the shutdown does not stop it.
	unit takeover.service <<-'UNIT'
		[Unit]
		DefaultDependencies=no
		[Service]
		ExecStart=/usr/bin/nsenter --net=/run/netns/tgt /bin/sh /takeover
	UNIT
	unit jobs.service <<-'UNIT'
		[Service]
		KillMode=process
		ExecStart=/bin/sh -c "sh /saving-job & sh /stubborn-job & sh /device-job & exec sleep infinity"
	UNIT
	unit scanner.service <<-'UNIT'
		[Service]
		Type=oneshot
		RemainAfterExit=yes
		ExecStop=/bin/sh -c "sleep 15; dd if=/dev/mapper/mpath0 of=/dev/null bs=4k count=1 iflag=direct"
	UNIT
	unit late-writer.service <<-'UNIT'
		[Unit]
		DefaultDependencies=no
		Before=networking.service shutdown.target
		Conflicts=shutdown.target
		[Service]
		WorkingDirectory=/mnt/data
		ExecStart=/bin/sleep infinity
		ExecStop=/bin/sh -c "echo late >late"
	UNIT
	become_systemd "$here/shutdown-outage.sh"
fi

# ---- as a service ----

export PATHD_GUEST_WORK=/run/guest
mkdir -p "$PATHD_GUEST_WORK" /mnt/data
# shellcheck source=tests/kernel/lib.sh
. "$here/../lib.sh"
# shellcheck source=tests/kernel/injection.sh
. "$here/../injection.sh"

set_up() {
	local options=_netdev
	[ "$(</situation)" != leftover ] || options=defaults # only pathd-shutdown unmounts it in time
	network 2
	lio_disk one 32
	mkfs.ext4 -q -E lazy_itable_init=0 /tmp/one.img
	lio_target "$iqn" 2 one
	systemctl start verdict.service pathd.service && log_in 2 >&2 && wait_map 2 30 && settle &&
		mount -o "$options" "/dev/mapper/$map" /mnt/data && sync
}
write_file() { echo "the last order" >/mnt/data/orders; }
set_faults() { fault "$1" on 1 && fault "$1" on 2; } # FAULT
begin_takeover() {
	cat >/takeover <<-'SCRIPT'
		sleep 30
		for k in 1 2; do echo "-10.0.$k.1" | tee "/proc/net/xt_recent/to$k" >"/proc/net/xt_recent/from$k"; done
	SCRIPT
	write_file && systemctl start takeover.service && set_faults black
}
start_jobs() {
	cat >/saving-job <<-'JOB'
		cd /mnt/data
		trap 'echo "the last order" >orders; exit' TERM
		while :; do sleep 1; done
	JOB
	cat >/stubborn-job <<-'JOB'
		cd /mnt/data
		trap '' TERM
		exec sleep infinity
	JOB
	cat >/device-job <<-'JOB'
		exec 3</dev/mapper/mpath0
		trap 'echo "verdict: mounts=$(grep -c /mnt/data /proc/mounts)" >/dev/kmsg; exit' TERM
		while :; do sleep 5 3<&- & wait; done
	JOB
	systemctl start jobs.service && sleep 2
}
lose_large_packets() {
	local k
	for k in 1 2; do drop_packets on "$k" INPUT -m length --length 1000:65535 || return; done
}
begin() {
	case $(</situation) in
	takeover) begin_takeover ;;
	leftover) start_jobs ;;
	dead) write_file && set_faults black ;;
	unused) umount /mnt/data && systemctl start scanner.service && set_faults black ;;
	late) systemctl start late-writer.service ;;
	retries) load_modules xt_length && write_file && lose_large_packets ;;
	esac
}

check "the map is mounted" set_up && check "the situation begins" begin
echo "the poweroff begins" >/dev/kmsg
if [ -n "${scenario_failed:-}" ]; then echo 1; else echo 0; fi >/out/status
systemctl --no-block poweroff
