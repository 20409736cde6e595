# SPDX-License-Identifier: LGPL-2.1-or-later
# Helpers for boot tests. The guest is a Debian system with pathd's packages and the test kernel, and tgtd
# serves its disks. Its two interfaces reach the loopback interface of the test's private network namespace
# as 10.0.1.2 and 10.0.2.2.
#   . "$(dirname "$0")/lib.sh" RELEASE-BUILD
#   install_debian PACKAGE…      installs Debian in $root, with the given packages for building the initramfs,
#                                and pathd's packages from $packages
#   leave_network                runs the script again in a namespace that has only loopback
#   make_initramfs               builds an initramfs from the current $root
#   make_root FILE               copies $root to the first partition of this image, with UUID $root_uuid
#   power_on PARAMETERS [QEMU-OPTION…]
#   guest COMMAND…               runs COMMAND in the guest, like `on` in tests/lib/guest-commands.sh
#   shut_down COMMAND            shuts the guest down cleanly; COMMAND is reboot or poweroff
boot_lib=$(dirname "$(readlink -e "${BASH_SOURCE[0]}")")
source=$(cd "$boot_lib/../.." && pwd)
# shellcheck source=tests/scenarios/lib.sh
. "$source/tests/scenarios/lib.sh" "$1"
# shellcheck source=tests/package/lib.sh
. "$source/tests/package/lib.sh"
# shellcheck source=tests/lib/guest-commands.sh
. "$source/tests/lib/guest-commands.sh"
build=$(dirname "$scenario_build")
linux=$build/linux${KERNEL_SUITE:+-$KERNEL_SUITE}
packages=$build/package
boot_arguments=("$0" "$@")
root=${PATHD_BOOT_DEBIAN:-$work/root}
root_uuid=0b007000-0000-4000-8000-000000000001
root_offset=1048576
reply_timeout_s=600
macs=(52:54:00:00:01:01 52:54:00:00:02:01)

keep_logs() {
	local logs
	logs=${PATHD_KERNEL_LOGS:-${TMPDIR:-/tmp}}/boot-$(basename "$0" .sh)
	mkdir -p "$logs" && cp "$work"/*.log "$logs" && tail -n 30 "$work/console.log" >&2
	echo "logs in $logs" >&2
}
boot_end() {
	local status=$?
	[ -z "${scenario_failed:-}" ] || { status=1; keep_logs; }
	targets_end
	exit $status
}
trap boot_end EXIT

# ---- the guest's files ----

install_debian() { # PACKAGE…
	[ -z "${PATHD_BOOT_DEBIAN:-}" ] || return 0
	needs tgtd tgtadm sfdisk mkfs.ext4 debugfs
	check "the test kernel is available" "$source/tests/kernel/linux" "$linux" &&
		check "the packages and a minimal Debian system are built" bash "$source/tests/package/build" "$build/package" || exit
	mkdir "$root" && tar x -C "$root" -f "$build/package/debian.tar" || exit 1
	cp "$packages"/pathd{,-initramfs}_*.deb "$root/tmp"
	copy_download_settings "$root"
	echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/quick"
	check "apt installs the packages" in_debian "$root" sh -c \
		"apt-get update -q && apt-get install -q -y --no-install-recommends /tmp/pathd*.deb $*" || exit
	rm -r "$root"/tmp/*.deb "$root"/var/cache/apt "$root"/var/lib/apt/lists
	cp -r "$linux/lib/modules" "$root/lib/"
	cp "$linux"/boot/config-* "$root/boot/"
	echo "UUID=$root_uuid / ext4 defaults 0 0" >"$root/etc/fstab"
	add_command_service
}
add_command_service() {
	local units=$root/etc/systemd/system
	cp "$boot_lib/guest" "$root/usr/local/sbin/"
	cat >"$units/orders.service" <<-UNIT
		[Unit]
		After=multi-user.target
		[Service]
		ExecStart=/usr/local/sbin/guest
	UNIT
	mkdir -p "$units"/{multi-user.target.wants,../system.conf.d,../journald.conf.d}
	ln -s ../orders.service "$units/multi-user.target.wants/"
	# The guest is slow, and needs no login services.
	printf '%s\n' '[Manager]' DefaultDeviceTimeoutSec=500 DefaultTimeoutStartSec=500 >"$units/../system.conf.d/timeouts.conf"
	printf '%s\n' '[Journal]' Storage=volatile ForwardToConsole=yes MaxLevelConsole=info >"$units/../journald.conf.d/console.conf"
	for unit in getty.target serial-getty@.service timers.target {e2scrub_reap,systemd-logind,mdadm-shutdown}.service; do
		ln -sf /dev/null "$units/$unit"
	done
	mkdir -p "$root/etc/pathd/conf.d"
	printf '%s\n' '[session]' 'path-timeout = 10s' >"$root/etc/pathd/conf.d/slow.conf"
}
leave_network() {
	if [ -n "${PATHD_BOOT_DEBIAN:-}" ]; then
		# Existing port and socket reservations belong to processes that this PID namespace cannot
		# see.
		targets_reservations=$work/reservations
		ip link set lo up && mkdir -p /run/tgtd && mount -t tmpfs tgtd /run/tgtd || exit 1
		return
	fi
	# The PID namespace ends with its first process, and the network namespace with its last.
	PATHD_BOOT_DEBIAN=$root unshare --net --pid --fork --kill-child --mount-proc bash "${boot_arguments[@]}" &
	targets_pids+=($!)
	wait $!
	exit
}
make_initramfs() {
	local release
	release=$(ls "$linux/lib/modules")
	if [ -e "$root/usr/bin/dracut" ]; then
		in_debian "$root" sh -c "mount -t devtmpfs dev /dev && mount -t sysfs -o ro sys /sys &&
			dracut -f --no-hostonly --no-compress --no-early-microcode --nostrip /boot/initrd $release"
	else
		# Include only the necessary drivers. The guest would take long to unpack all of them.
		echo MODULES=list >"$root/etc/initramfs-tools/conf.d/few"
		printf '%s\n' virtio_pci virtio_net ext4 "$@" >"$root/etc/initramfs-tools/modules"
		in_debian "$root" env COMPRESSLEVEL=1 mkinitramfs -c zstd -o /boot/initrd "$release"
	fi && mv "$root/boot/initrd" "$work/initrd"
}
make_root() { # FILE
	truncate -s 1200M "$1" && sfdisk -q "$1" <<<"$((root_offset / 512)),,L" &&
		mkfs.ext4 -q -U $root_uuid -E offset=$root_offset,lazy_itable_init=0,nodiscard -d "$root" "$1" 1190m
}
is_clean() { # FILE[?offset=BYTES]: true if the file system was cleanly unmounted
	debugfs -R features "$1" 2>/dev/null | grep has_journal | grep -v needs_recovery
}

# ---- the guest ----

power_on() { # PARAMETERS [QEMU-OPTION…]
	local in out k nics=()
	local usual=(console=ttyS0 loglevel=5 panic=1 rd.shell=0 rd.emergency=poweroff net.ifnames=0
		mitigations=off nokaslr norandmaps sysctl.kernel.sched_rt_runtime_us=-1) # see tests/kernel/
	for k in 1 2; do
		nics+=(-netdev "user,id=net$k,net=10.0.$k.0/24,ipv6=off" -device "virtio-net-pci,netdev=net$k,mac=${macs[k - 1]},romfile=")
	done
	rm -f "$work"/orders.{in,out}
	mkfifo "$work"/orders.{in,out}
	qemu-system-x86_64 -accel tcg,tb-size=256 -cpu Nehalem,+rdrand -m 1024 -nodefaults -no-reboot -display none \
		-chardev "file,id=console,path=$work/console.log,append=on" -serial chardev:console \
		-chardev stdio,id=orders,signal=off -serial chardev:orders "${nics[@]}" "${@:2}" \
		-kernel "$linux/vmlinux" -initrd "$work/initrd" \
		-append "${usual[*]} $1" \
		<"$work/orders.in" >"$work/orders.out" 2>>"$work/qemu.log" &
	machine=$!
	targets_pids+=("$machine")
	exec {in}>"$work/orders.in" {out}<"$work/orders.out"
	guest_in[machine]=$in guest_out[machine]=$out
	guest_reply machine
}
guest() { on machine "$@"; }
guest_has_exited() { ! kill -0 "$machine" 2>/dev/null; }
shut_down() { # reboot|poweroff
	guest_send machine systemctl "$1"
	wait_until 600 guest_has_exited && tail -n 3 "$work/console.log" | grep -E 'reboot: (Restarting system|Power down)'
}
