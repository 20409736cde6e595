#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks the findings of pathctl doctor on a real kernel, for a correct and for a broken setup.
. "$(dirname "$0")/../lib.sh" "$@"

doctor() { ctl doctor >"$work/doctor.log"; }
says() { # NAME PATTERN
	if grep -qE -- "$2" "$work/doctor.log"; then
		ok "$1"
	else
		not_ok "$1" "no '$2' in: $(grep -v '^ok: ' "$work/doctor.log" | tr '\n' ' ' | cut -c1-400)"
	fi
}

network 2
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
says "before the first start: the daemon is missed" "^problem: daemon: .*systemctl start pathd"
says "before the first start: the kernel plane would run" "^ok: plane: plane = auto.* kernel (data )?plane$"
start_pathd
check "log in" log_in 2
check "a map with two paths" wait_map 2 20 || exit
settle
check "no problem while all is in order" doctor
says "the kernel's version of device-mapper is told" "^ok: device-mapper: version 4\."
says "the daemon's limits are told" "^ok: open files: .*[0-9]"
check_json "and nothing to warn of" 0 '.worst == "ok" or .worst == "note"' ctl doctor

for session in /sys/class/iscsi_session/session*; do
	echo 5 >"$session/recovery_tmo"
done
disk=$(disks_of 1)
echo 180 >"/sys/block/$disk/device/timeout"
echo 7 >/sys/module/dm_multipath/parameters/queue_if_no_path_timeout_secs
check "warnings are no problem" doctor
says "a recovery_tmo of others" "^warning: recovery_tmo: .*session[0-9]+ 5 s.*multipathd"
says "a timeout of others" "^warning: device/timeout: .*: $disk 180 s"
says "the kernel's timer" "^warning: queue_if_no_path_timeout_secs: .* 7 s"

ctl map set "$map" --no-path queue
doctor
says "a map that waits for ever" "^note: map $map: no-path = queue"
kill_pathd
doctor
says "a map that queues with nobody to end it" "^warning: map $map: .*fail_if_no_path"
: >/etc/udev/rules.d/59-pathd.rules
doctor
says "rules that are hidden" "^problem: 59-pathd.rules: "
