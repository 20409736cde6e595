# SPDX-License-Identifier: LGPL-2.1-or-later
# Sets up a minimal systemd system in the guest, with pathd laid out as by meson install. A scenario that
# uses it is booted with --init and runs twice in the guest. As process 1 it calls make_machine and
# become_systemd. systemd then starts it as a service with the argument "run", which finally shuts the guest
# down.

unit() { cat >"/etc/systemd/system/$1"; } # NAME: reads the unit file from standard input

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
	install "$build/tools/pathd-metrics" /usr/sbin/
	install "$PATHD_SOURCE/tools/shutdown/pathd-shutdown" /usr/libexec/
	cp "$build"/pathd{,-early,-modules,-shutdown,-volumes}.service /etc/systemd/system/
	cp "$build/engine.conf" /usr/share/pathd/
	for name in {11,56}-dm-{claim-,}pathd 59-pathd 99-z-pathd; do
		cp "$build/$name.rules" /etc/udev/rules.d/
	done
	ln -s /dev/null /etc/udev/rules.d/60-multipath.rules
	ln -s /dev/null /etc/udev/rules.d/56-dm-mpath.rules
	# As on Debian, ifdown removes the interfaces during shutdown.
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
