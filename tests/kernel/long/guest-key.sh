#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A QEMU guest with a scsi-block disk registers its own key through pathd-pr-helper, loses a path, is preempted and
# registers again. QEMU needs the map's block device, so it runs inside the test kernel.
kernel_memory=1024
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
. "$kernel_lib/caller-key.sh"
needs qemu-system-x86_64 busybox cpio sg_persist
linux=$PATHD_TEST_BUILD/linux
[ -f "$linux/vmlinux" ] || { echo "skip guest-key: the kernel for qemu"; exit 77; }

# The guest runs each line from its second serial port, and replies with the exit status.
make_initrd() {
	local root=$work/initrd module number=100
	mkdir -p "$root"/{bin,dev,modules}
	cp "$(command -v busybox)" "$(command -v sg_persist)" "$root/bin/"
	cp --parents $(ldd "$root"/bin/* 2>/dev/null | grep -oP '\s\K/\S+' | sort -u) "$root"
	for module in $(modprobe --dirname "$linux" --set-version "$(ls "$linux/lib/modules")" --show-depends --all \
		virtio_pci virtio_scsi sd_mod | awk '$1 == "insmod" && !seen[$2]++ { print $2 }'); do
		cp "$module" "$root/modules/$((number++)).ko"
	done
	cat >"$root/init" <<-'INIT'
	#!/bin/busybox sh
	/bin/busybox --install -s /bin
	mount -t devtmpfs none /dev
	for module in /modules/*; do insmod "$module"; done
	until [ -b /dev/sda ]; do sleep 1; done
	exec 3<>/dev/ttyS1
	stty raw -echo <&3
	echo 0 >&3
	while read -r line <&3; do eval "$line"; echo $? >&3; done
	INIT
	chmod +x "$root/init"
	(cd "$root" && find . | cpio --quiet -o -H newc) >"$work/initrd.cpio"
}
guest_status() {
	local status
	read -r -t 400 -u "$from_guest" status || { tail -n 5 "$work/qemu.log" "$work/console.log"; return 99; }
	[ "$status" = 0 ] || tail -n 3 "$work/console.log"
	return "$status"
}
in_guest() { echo "$*" >&"$to_guest" && guest_status; } # COMMAND…
guest_write() { in_guest dd if=/dev/zero of=/dev/sda bs=4k seek=256 count=20 oflag=direct; }

start_two_hosts
make_initrd
spawn helper.log systemd-socket-activate --accept --inetd --listen="$work/helper.sock" \
	"$scenario_build/tools/pathd-pr-helper"
wait_until 20 test -S "$work/helper.sock"
mkfifo "$work"/serial.{in,out}
exec {to_guest}<>"$work/serial.in" {from_guest}<>"$work/serial.out"
spawn qemu.log qemu-system-x86_64 -accel tcg,tb-size=64 -cpu Nehalem,+rdrand -m 192 -nodefaults -no-reboot -display none \
	-serial "file:$work/console.log" -serial "pipe:$work/serial" -kernel "$linux/vmlinux" -initrd "$work/initrd.cpio" \
	-append "console=ttyS0 quiet panic=-1 mitigations=off nokaslr cryptomgr.notests rodata=off acpi=noirq no_timer_check" \
	-object "pr-manager-helper,id=pr,path=$work/helper.sock" \
	-drive "if=none,id=disk,driver=raw,cache=none,werror=report,file.filename=/dev/mapper/$map,file.pr-manager=pr" \
	-device virtio-scsi-pci -device scsi-block,drive=disk
qemu=$spawned
check "the guest boots and finds its disk" guest_status || exit

check "the guest registers its own key" in_guest sg_persist -n -o -G -S abc123 /dev/sda
equals "the key is on both paths" "$(listed_keys)" "0xabc123 0xabc123"
check "the guest reserves the LUN" in_guest sg_persist -n -o -R -T 5 -K abc123 /dev/sda
check "the guest reads the full status" in_guest 'sg_persist -n -i -s /dev/sda | grep "Reservation holder"'
check "the guest can write" guest_write

holder=$(holder_path)
fault refuse on "$holder"
check "the holder's path fails" wait_until 60 has_active "$map" 1
check "the guest can write on the other path" guest_write
check "node b registers" on b persist -o -G -S 2
check "node b preempts the guest" on b persist -o -P -T 5 -K 2 -S abc123
fault refuse off "$holder"
check "the path returns" wait_until 60 has_active "$map" 2
intact check "the key is not restored" has_registrations a 0
fatal_on_success refused "the guest cannot write" "" 1 guest_write

check "the guest registers again" in_guest sg_persist -n -o -G -S abc123 /dev/sda
check "the key is on both paths again" has_registrations a 2
check "the guest can write again" guest_write
kill "$qemu"
end_node b
