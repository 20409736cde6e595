#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Follows a new user: runs the commands from README.md on a minimal Debian under systemd, against a target
# with two portals. Then tests a reboot, a path failure, an upgrade and the final cleanup.
# The script runs three times: on the host, to assemble the Debian system; as the guest's process 1, to
# create the target and network and switch to that system; and as a service in that system.
# DEBIAN_SUITE selects another Debian release. Set PATHD_TEST_BUILD to give it separate packages.
here=$(dirname "$(readlink -e "${BASH_SOURCE[0]}")")
source=$(cd "$here/../../.." && pwd)
# shellcheck source=tests/package/lib.sh
. "$source/tests/package/lib.sh"

# ---- on the host ----

if [ -z "${1:-}" ]; then
	build=${PATHD_TEST_BUILD:-$source/build-test}
	work=$build/first-session
	rm -rf "$work"
	mkdir -p "$work"/root || exit 1
	share=$(mktemp -d /dev/shm/pathd-first-session.XXXXXX) || exit 1 # tmpfs, because a busy disk stalls the guest
	trap 'rm -rf "$work" "$share"' EXIT
	# shellcheck source=tests/lib/checks.sh
	. "$source/tests/lib/checks.sh"
	check "packages and a bare Debian" bash "$source/tests/package/build" "$build/package" || exit
	tar x -C "$work/root" -f "$build/package/debian.tar" || exit 1
	cp "$build"/package/pathd_*.deb "$work/root/root"
	folder_of() { sed -nE "s,^(.* \.)?(/.*)/$1$,\2,p"; } # FILE: prints its directory from the file list on standard input
	equals "units are where this Debian has its own" "$(dpkg -c "$build"/package/pathd_*.deb | folder_of pathd.service)" \
		"$(folder_of rescue.service <"$work/root/var/lib/dpkg/info/systemd.list")"
	equals "so are udev's rules" "$(dpkg -c "$build"/package/pathd_*.deb | folder_of 59-pathd.rules)" \
		"$(folder_of 50-udev-default.rules <"$work/root/var/lib/dpkg/info/udev.list")"
	let_debian_fetch "$work/root"
	# The guest cannot reach a mirror.
	check "apt has what the package needs" in_debian "$work/root" sh -c \
		'apt-get update -q && apt-get install -q -y --download-only /root/pathd_*.deb' || exit
	next_version "$work/root/root" 9.9 "$build"/package/pathd_*.deb || exit 1
	truncate -s 64M "$share/vol0.img"
	truncate -s 1G "$share/top.img" # holds the guest's changes across its reboot
	mkfs.ext4 -q -E lazy_itable_init=1,lazy_journal_init=1 "$share/top.img" || exit 1
	for boot in first second; do
		"$here/../boot" --keep --init --name "$boot-session" --mem 1024 --limit 900 --share "$share" \
			"$0" init "$work/root" || exit
	done
	exit
fi

# ---- as process 1 ----

make_target() {
	network 2
	ip addr add 192.0.2.1/24 dev i1
	ip addr add 198.51.100.1/24 dev i2
	ip -n tgt addr add 192.0.2.10/24 dev t1
	ip -n tgt addr add 198.51.100.10/24 dev t2
	ln -s /share/vol0.img /tmp/
	lio_disk vol0 64
	lio_target iqn.2026-01.org.example:vol0 2 vol0
	lio_portal 1 192.0.2.10
	lio_portal 2 198.51.100.10
	lio_no_portal 1 10.0.1.2
	lio_no_portal 2 10.0.2.2
}
become_debian() { # ROOT
	local debian=/tmp/debian top=/tmp/top
	mkdir $debian $top
	load_modules loop ext4
	mount -o loop /share/top.img $top
	mkdir -p $top/{upper,work}
	mount -t overlay -o "lowerdir=$1,upperdir=$top/upper,workdir=$top/work" overlay $debian
	mkdir -p $debian/{lib/modules,out,share,root/pathd,etc/systemd/system.conf.d}
	mount --bind /lib/modules $debian/lib/modules
	mount --bind "$source" $debian/root/pathd
	mount --move /out $debian/out
	mount --move /share $debian/share
	echo 'APT::Get::Assume-Yes "true";' >$debian/etc/apt/apt.conf.d/90yes
	# The guest may take minutes to find its devices.
	printf '%s\n' '[Manager]' DefaultDeviceTimeoutSec=900 DefaultTimeoutStartSec=900 \
		>$debian/etc/systemd/system.conf.d/patience.conf
	cat >$debian/etc/systemd/system/first-session.service <<-UNIT
		[Unit]
		Requires=multi-user.target
		After=multi-user.target
		[Service]
		Type=oneshot
		RemainAfterExit=yes
		TimeoutStartSec=infinity
		SuccessExitStatus=SIGTERM
		WorkingDirectory=/root/pathd
		Environment=HOME=/root LC_ALL=C.UTF-8
		ExecStart=/bin/bash /root/pathd/tests/kernel/long/first-session.sh run
		StandardOutput=append:/out/lines
		StandardError=append:/out/log
	UNIT
	exec switch_root $debian /lib/systemd/systemd --unit=first-session.service \
		</dev/null >/dev/console 2>&1
}
if [ "$1" = init ]; then
	export PATHD_GUEST_WORK=/run/guest
	# shellcheck source=tests/kernel/lib.sh
	. "$here/../lib.sh"
	make_target >>/out/log 2>&1
	trap - EXIT
	become_debian "$2" 2>>/out/log
fi

# ---- as a service in the Debian system ----

work=/run/first-session
mkdir -p $work
# shellcheck source=tests/lib/checks.sh
. "$source/tests/lib/checks.sh"

play() { # HEADING [PATTERN]: runs the README.md commands below HEADING, or those that match PATTERN
	local line began
	while read -r line <&3; do
		began=$(tenths)
		check "$line" eval "$line" || break
		echo "# took $(in_seconds $(($(tenths) - began))): $line" >&2
		sed "s/^/# /" $work/check.out >&2
	done 3< <(readme_commands "$1" | grep -E "${2:-.}")
	[ -z "${scenario_failed:-}" ]
}
seconds() { cut -d. -f1 /proc/uptime; }
tenths() { sed -E 's/\.(.).*/\1/' /proc/uptime; }
in_seconds() { echo "$(($1 / 10)).$(($1 % 10)) s"; }
within() { # SECONDS COMMAND…: retries until COMMAND succeeds or the time expires
	local end=$(($(seconds) + $1 * checks_patience))
	until "${@:2}" >/dev/null 2>&1; do
		[ "$(seconds)" -lt $end ] || return 1
		sleep 0.2
	done
}
status_says() { pathctl status --check | grep -q "$1"; }

first_session() {
	local began
	began=$(seconds)
	play Install '^apt install' && play "A first session" || return
	echo "# the first session took $(($(seconds) - began)) s" >&2
	check "nothing is wrong" pathctl status --check || pathctl status >&2
	# Use the fstab line from pathd(8).
	man_line=$(sed -n 's,^/dev/mapper/mpath0 ,&,p' docs/man/pathd.8)
	check "the man page has a line for fstab" [ -n "$man_line" ] && echo "$man_line" >>/etc/fstab
	echo "from before" >/mnt/file
	# The guest's disk is slow.
	mkdir -p /etc/pathd/conf.d
	printf '%s\n' '[session]' 'path-timeout = 10000' >/etc/pathd/conf.d/slow.conf
}

# Writes in the background during the administrative steps.
start_writing() {
	while dd if=/dev/zero of=/mnt/written bs=64k count=4 oflag=direct status=none && [ ! -e $work/enough ]; do
		tenths >>$work/rounds
		sleep 0.5 # leave time on the guest's only CPU
	done &
	writer=$!
}
goes_on() { # checks that the writer makes progress
	local before
	before=$(wc -l <$work/rounds)
	within 30 eval '[ "$(wc -l <$work/rounds)" -gt $((before + 1)) ]'
}
second_session() {
	check "after a reboot it is mounted" eval '[ "$(cat /mnt/file)" = "from before" ]' || return
	check "with all paths" within 30 pathctl status --check
	start_writing
	check "a path's cable is pulled: I/O goes on" eval 'ip link set i1 down && goes_on'
	check "and the status says so" within 30 status_says 'paths_usable=1;;;0;2'
	check "it comes back" eval 'ip link set i1 up && within 60 pathctl status --check'
	check "the daemon starts anew: I/O goes on" eval 'systemctl restart pathd && goes_on'
	check "an upgrade: I/O goes on" eval 'dpkg -i /root/pathd.deb && goes_on'
	refused "a mounted volume is not logged out" 'in use|clients' 1 pathctl logout --all
	refused "nor is the package removed" 'maps are in use' 100 apt remove pathd
	check "I/O goes on after all that" goes_on
	systemctl stop pathd
	refused "not even when the daemon was ended" 'systemctl start pathd' 100 apt remove pathd
	check "I/O goes on without it" goes_on
	touch $work/enough
	check "no write failed" wait $writer
	longest=$(awk 'NR > 1 && $1 - last > most { most = $1 - last } { last = $1 } END { print most }' $work/rounds)
	echo "# the longest pause between writes: $(in_seconds "$longest")" >&2
	check "unmounted and removed" eval 'umount /mnt && systemctl start pathd && apt purge pathd'
	equals "nothing of it is left" "$(ls -d /sys/class/iscsi_session/* /sys/block/dm-* /etc/pathd /var/lib/pathd /run/pathd 2>/dev/null)" ""
}

if [ -e /mnt/file ] || grep -q mpath0 /etc/fstab; then
	second_session
else
	first_session
fi
journalctl -b --no-pager >/out/journal
dmesg >/out/dmesg
[ -n "${scenario_failed:-}" ]
echo $((1 - $?)) >/out/status
systemctl --no-block reboot
