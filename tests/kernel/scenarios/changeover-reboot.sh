#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs `pathctl import --keep-iscsid` under systemd, with the units of Debian's open-iscsi and multipath-tools, and
# reboots with unflushed data on the map. The second boot reverts the import, repeats it, and then replaces iscsid too.
# The script runs on the host, and twice in each boot; see systemd.sh.
here=$(dirname "$(readlink -e "${BASH_SOURCE[0]}")")
# shellcheck source=/dev/null
[ "${1:-}" != run ] || . /out/start

# ---- on the host ----

if [ "${PATHD_GUEST:-}" != yes ]; then
	work=$(mktemp -d /dev/shm/pathd-reboot.XXXXXX) || exit 1 # a target with a slow disk drops connections
	trap 'rm -rf "$work"' EXIT
	# shellcheck source=tests/lib/checks.sh
	. "$here/../../lib/checks.sh"
	needs debugfs iscsid multipathd
	truncate -s 16M "$work/one.img"
	mkfs.ext4 -q "$work/one.img" || exit
	for boot in first second; do
		head -c 1M /dev/urandom >"$work/data"
		"$here/../boot" --keep --init --name "changeover-$boot" --mem 768 --share "$work" "$0" init || exit
		intact check "$boot shutdown: the written data is on the disk" \
			cmp <(debugfs -R 'cat /data' "$work/one.img" 2>/dev/null) "$work/data"
		check "$boot shutdown: the file system was unmounted cleanly" eval \
			'! debugfs -R features "$work/one.img" 2>/dev/null | grep -q needs_recovery'
	done
	exit
fi

export PATHD_GUEST_WORK=/run/guest/$1
mkdir -p "$PATHD_GUEST_WORK"
# shellcheck source=tests/kernel/lib.sh
. "$here/../lib.sh"
saved_files=/share/files.tar # the guest's root file system does not survive the reboot

# ---- as process 1 ----

if [ "$1" = init ]; then
	# shellcheck source=tests/kernel/systemd.sh
	. "$here/../systemd.sh"
	{
		make_machine
		rm -rf /etc/udev/rules.d/{60-multipath,56-dm-mpath}.rules /etc/iscsi/{nodes,send_targets} /etc/multipath
		install "$PATHD_SOURCE/tools/compat/changeover/pathd-changeover" /usr/libexec/
		echo InitiatorName=iqn.2026-01.org.example:host >/etc/iscsi/initiatorname.iscsi
		printf '%s\n' 'defaults {' 'find_multipaths yes' 'user_friendly_names yes' '}' >/etc/multipath.conf
		[ ! -e $saved_files ] || tar x -C / -f $saved_files
		mkdir -p /etc/systemd/system/scenario.service.d
		printf '%s\n' '[Unit]' {Wants,After}=multi-user.target >/etc/systemd/system/scenario.service.d/boot.conf
		load_modules ext4 iscsi_tcp dm-multipath
		network 2
		ln -s /share/one.img /tmp/
		lio_disk one 16
		lio_target "$iqn" 2 one
	} >>/out/log 2>&1
	trap - EXIT
	become_systemd "$here/changeover-reboot.sh"
fi

# ---- as a service ----

running() { pgrep -xl 'iscsid|multipathd|pathd' | cut -d ' ' -f 2 | sort -u | xargs; }
has_sessions() { json_matches 0 "[.sessions[].transport] == [\"$1\", \"$1\"]" ctl session list; } # TRANSPORT
mount_map() { wait_map 2 30 && mount /dev/mapper/mpatha /mnt; }

first_boot() {
	check "the original services start" systemctl enable --now iscsid.service open-iscsi.service multipathd.service || return
	PEER=debian check "iscsid logs in" log_in 2 || return
	iscsiadm -m node -o update -n node.startup -v automatic
	check "open-iscsi.service starts" systemctl start open-iscsi.service
	check "the map of multipathd is mounted" mount_map || return
	check "import --keep-iscsid succeeds" ctl import --keep-iscsid || return
	check "the status is ok" wait_until 10 ctl status --check
	tar c -C / -f $saved_files etc/{iscsi,multipath,pathd,systemd/system} var/lib/pathd
}
second_boot() {
	check "the map has its name and both paths after the reboot" mount_map || return
	equals "iscsid and pathd have started" "$(running)" "iscsid pathd"
	check "only iscsid has logged in" has_sessions tcp
	check "the status is ok after the reboot" wait_until 10 ctl status --check
	check "the revert succeeds" ctl import --revert || return
	equals "the revert restores multipathd" "$(running) $(systemctl is-enabled multipathd pathd | xargs)" \
		"iscsid multipathd enabled disabled"
	check "import --keep-iscsid succeeds again" ctl import --keep-iscsid || return
	check "the full import succeeds" ctl import || return
	equals "only pathd is left" "$(running)" pathd
	check "pathd owns the sessions" has_sessions iscsi
	check "the status is ok after the full import" wait_until 10 ctl status --check
}
if [ -e $saved_files ]; then second_boot; else first_boot; fi
if [ -n "${scenario_failed:-}" ]; then
	{ cat "$work/check.out"; ctl status; systemctl --failed; } >&2
	echo 1 >/out/status
else
	sysctl -q vm.dirty_writeback_centisecs=0 vm.dirty_expire_centisecs=360000
	cp /share/data /mnt/data
	echo 0 >/out/status
fi
systemctl --no-block poweroff
