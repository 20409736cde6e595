# SPDX-License-Identifier: LGPL-2.1-or-later
# A small machine under systemd in the test kernel, with pathd as meson install puts it. For scenarios that
# are booted with --init and run twice there: as the first process, which calls make_machine and
# become_systemd, and as the service that this starts with the argument "run". That one ends the machine.

unit() { cat >"/etc/systemd/system/$1"; } # NAME, its text on standard input

make_machine() {
	local build=$PATHD_TEST_BUILD/release name
	echo 7 >/proc/sys/kernel/printk
	echo on >/proc/sys/kernel/printk_devkmsg
	rm -rf /etc/systemd/system /lib/systemd/system/*.target.wants /lib/systemd/system-generators /etc/fstab /.dockerenv
	mkdir -p /etc/systemd/system /etc/udev/rules.d /usr/libexec /usr/share/pathd
	echo 0123456789abcdef0123456789abcdef >/etc/machine-id
	# Copies, because the service cannot see a build below /tmp or /home.
	install "$build/pathd/pathd" /usr/sbin/
	install "$build/tools/pathctl" /usr/bin/
	install "$PATHD_SOURCE/tools/shutdown/pathd-shutdown" /usr/libexec/
	cp "$build"/pathd{,-early,-shutdown,-volumes}.service /etc/systemd/system/
	cp "$build/engine.conf" /usr/share/pathd/
	for name in 11-dm-pathd 56-dm-pathd 59-pathd; do
		cp "$build/$name.rules" /etc/udev/rules.d/
	done
	ln -s /dev/null /etc/udev/rules.d/60-multipath.rules
	ln -s /dev/null /etc/udev/rules.d/56-dm-mpath.rules
	# As Debian's: ifdown takes the interfaces away at the end.
	unit networking.service <<-UNIT
		[Unit]
		DefaultDependencies=no
		Wants=network.target
		After=local-fs.target
		Before=network.target network-online.target shutdown.target
		Conflicts=shutdown.target
		[Service]
		Type=oneshot
		RemainAfterExit=yes
		ExecStart=/bin/true
		ExecStop=/sbin/ip link set i1 down
		ExecStop=/sbin/ip link set i2 down
	UNIT
}
become_systemd() { # SCENARIO
	unit scenario.service <<-UNIT
		[Unit]
		Wants=networking.service systemd-udevd.service systemd-udevd-control.socket systemd-udevd-kernel.socket
		After=networking.service systemd-udevd.service
		FailureAction=poweroff-force
		[Service]
		Type=oneshot
		RemainAfterExit=yes
		TimeoutStartSec=infinity
		SuccessExitStatus=SIGTERM
		ExecStart=/bin/bash $1 run
		StandardOutput=append:/out/lines
		StandardError=append:/out/log
	UNIT
	exec /lib/systemd/systemd --unit=scenario.service --log-target=kmsg </dev/null >/dev/console 2>&1
}
