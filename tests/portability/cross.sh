#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs the unit tests of the pure libraries and of the engine's buffers on another architecture, in qemu-user.
# Usage: cross.sh arm64|armhf|s390x
set -u
architecture=$1
# shellcheck source=tests/portability/lib.sh
. "$(dirname "$0")/lib.sh"
root=$directory/$architecture
case $architecture in
arm64) triplet=aarch64-linux-gnu cpu=aarch64 endian=little ;; # char is unsigned, as on the other two
armhf) triplet=arm-linux-gnueabihf cpu=arm endian=little ;;   # long and size_t have 32 bits
s390x) triplet=s390x-linux-gnu cpu=s390x endian=big ;;
esac
needs clang-22 "$triplet-ld" "qemu-$cpu"

configure() {
	cat >"$root/cross.ini" <<-TEXT
		[binaries]
		c = ['clang-22', '--target=$triplet', '--sysroot=$root']
		ar = '$triplet-ar'
		strip = '$triplet-strip'
		pkgconfig = 'pkg-config'
		exe_wrapper = ['qemu-$cpu', '-L', '$root']
		[properties]
		sys_root = '$root'
		pkg_config_libdir = ['$root/usr/lib/$triplet/pkgconfig', '$root/usr/share/pkgconfig']
		[host_machine]
		system = 'linux'
		cpu_family = '$cpu'
		cpu = '$cpu'
		endian = '$endian'
	TEXT
	meson setup "$root/build" "$source" --cross-file "$root/cross.ini" "${options[@]}" -Doptimization=0
}
run_tests() { meson test -C "$root/build" --num-processes 1 --print-errorlogs --timeout-multiplier 10 "$@"; }

step "download the libraries" unpack_root "$root" bookworm "$architecture" "${libraries[@]}" libgcc-12-dev || exit
[ -f "$root/build/build.ninja" ] || step "configure the build" configure || exit
step "the tests of the pure libraries pass" run_tests --suite base --suite initiator --suite dsm --suite policies
step "the tests of the engine's buffers pass" run_tests test-buffers
# The compiler finds format strings, shifts and constants that assume 64 bits.
[ "$architecture" != armhf ] || step "the daemon and pathctl build without a warning" ninja -C "$root/build" -j 1 -k 0 pathd/pathd tools/pathctl
