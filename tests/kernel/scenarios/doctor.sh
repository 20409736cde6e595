#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks the findings of pathctl doctor on a real kernel, for a correct and for a broken setup.
. "$(dirname "$0")/../lib.sh" "$@"

doctor() { ctl doctor --all >"$work/doctor.log"; }
# Runs the commands that doctor has advised for a subject, and checks that they resolve the finding.
follow_advice() { # SUBJECT
	local commands
	commands=$(grep -E "^(note|warning|problem): $1: " "$work/doctor.log" | grep -oP '`\K[^`]+(?=`)' | sort -u)
	pathctl() { ctl "$@"; }
	check "$1: doctor advises a command" test -n "$commands"
	check "$1: that command succeeds" eval "$commands"
	doctor
	equals "$1: the finding is resolved" "$(grep -E "^(note|warning|problem): $1: " "$work/doctor.log")" ""
}
doctor_reports() { # NAME PATTERN
	if grep -qE -- "$2" "$work/doctor.log"; then
		ok "$1"
	else
		not_ok "$1" "no '$2' in: $(grep -v '^ok: ' "$work/doctor.log" | tr '\n' ' ' | cut -c1-400)"
	fi
}

network 2
mkdir -p /etc/udev/rules.d
echo 'ACTION=="add", SUBSYSTEM=="block", KERNEL=="sd*", ATTR{device/timeout}="90"' >/etc/udev/rules.d/90-array.rules
start_udev
version=$("$scenario_build/tools/pathctl" --version)
sed -i "s/@version@/${version#pathctl }/" /etc/udev/rules.d/*pathd*.rules # as meson installs them
lio_disk one 64
lio_target "$iqn" 2 one
mkdir -p /etc/pathd
ln -sf "$work/pathd.conf" /etc/pathd/pathd.conf
rm -f /etc/systemd/system/*.wants/multipathd.* # may be enabled on the host
ulimit -Hn 65536

: >"$work/doctor.log"
doctor
doctor_reports "before the first start: doctor reports that the daemon is not running" "^problem: daemon: .*systemctl start pathd"
doctor_reports "before the first start: doctor predicts the kernel data plane" "^ok: plane: plane = auto.* kernel (data )?plane$"
start_pathd
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit
settle
check "doctor reports no problem for a correct setup" doctor
doctor_reports "doctor reports the device-mapper version" "^ok: device-mapper: version 4\."
doctor_reports "doctor reports the daemon's open file limit" "^ok: open files: .*[0-9]"
check_json "doctor reports no warning for a correct setup" 0 '.worst == "ok" or .worst == "note"' ctl doctor
equals "doctor does not advise eh_deadline, which iscsi_tcp rejects" "$(grep eh_deadline "$work/doctor.log")" ""

disk_timeouts() { cat /sys/block/sd?/device/timeout | xargs; }
equals "the disks keep the timeout from a udev rule" "$(disk_timeouts)" "90 90"
echo 60 >/sys/block/sda/device/timeout
end_pathd
start_pathd
check "the restarted daemon adopts the map" wait_until 10 ctl status --check
equals "a disk keeps the timeout that a program has set" "$(disk_timeouts)" "60 90"
printf '[session]\ncommand-timeout = 30s\n' >>"$work/pathd.conf"
ctl reload >&2
check "a configured command-timeout is applied" wait_until 5 eval '[ "$(disk_timeouts)" = "30 30" ]'

mkfs.ext4 -q -L data "/dev/mapper/$map"
udevadm trigger --settle --action=change "/dev/mapper/$map"
printf '%s\n' "LABEL=data /a ext4 defaults 0 2" "/dev/$(disks_of 1) /b ext4 _netdev 0 2" >/etc/fstab
doctor
doctor_reports "doctor adds _netdev to an fstab line" "^problem: /etc/fstab:1: .*LABEL=data /a ext4 defaults,_netdev 0 2"
doctor_reports "doctor replaces a path with its map" "^problem: /etc/fstab:2: .*/dev/mapper/$map /b ext4 _netdev 0 2"
echo "LABEL=data /a ext4 _netdev,noauto 0 2" >/etc/fstab
check_json "doctor accepts a login that is not persistent for noauto" 0 'all(.findings[]; .what != "/etc/fstab:1")' ctl doctor
echo "LABEL=data /a ext4 _netdev 0 2" >/etc/fstab
doctor
doctor_reports "doctor finds an fstab line whose login is not persistent" "^warning: /etc/fstab:1: .*$iqn --persistent"
follow_advice /etc/fstab:1
: >/etc/fstab

for session in /sys/class/iscsi_session/session*; do
	echo 5 >"$session/recovery_tmo"
done
disk=$(disks_of 1)
echo 180 >"/sys/block/$disk/device/timeout"
echo 7 >/sys/module/dm_multipath/parameters/queue_if_no_path_timeout_secs
check "doctor exits with 0 if there are only warnings" doctor
doctor_reports "doctor warns about a recovery_tmo set by another program" "^warning: recovery_tmo: .*session[0-9]+ 5 s.*multipathd"
doctor_reports "doctor warns about a disk timeout set by another program" "^warning: device/timeout: .*: $disk 180 s"
doctor_reports "doctor warns about queue_if_no_path_timeout_secs" "^warning: queue_if_no_path_timeout_secs: .* 7 s"
follow_advice queue_if_no_path_timeout_secs

ctl map set "$map" --no-path queue
kill_pathd
doctor
doctor_reports "doctor warns about a queueing map while no daemon runs" "^warning: map $map: .*fail_if_no_path"
follow_advice "map $map"
: >/etc/udev/rules.d/59-pathd.rules
doctor
doctor_reports "doctor reports masked udev rules" "^problem: 59-pathd.rules: "
