#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs `meson install` with the prefix /opt/pathd (build_prefixed in tests/lib/build.sh), and then the main job with
# only the installed files.
. "$(dirname "$0")/../lib.sh" "$@"
needs meson
prefix=/opt/pathd
install_pathd() { meson install -C "$PATHD_TEST_BUILD/prefixed" --no-rebuild >&2; }
without_checkout() { # COMMAND…
	(cd / && exec unshare --mount sh -c 'mount -t tmpfs none "$1" && shift && exec "$@"' - "$PATHD_SOURCE" "$@")
}
ctl() { without_checkout $prefix/bin/pathctl "$@"; }

check "meson install succeeds" install_pathd || exit
check "pathd.conf is where the daemon reads it" cmp "$PATHD_SOURCE/packaging/pathd.conf" /etc/pathd/pathd.conf
printf '%s\n' '[map]' 'name-prefix = volume' >/etc/pathd/pathd.conf
check "a second installation succeeds" install_pathd
systemd-sysusers >&2
check "systemd-sysusers creates the group" getent group pathd

network 2
PEER=installed start_udev
lio_disk one 16
lio_target "$iqn" 2 one
daemon=$(sed -n 's/^ExecStart=//p' /lib/systemd/system/pathd.service)
equals "the unit starts the installed daemon" "$daemon" $prefix/sbin/pathd
spawn pathd.log without_checkout "$daemon"
check "the daemon starts" wait_until 30 ctl status || exit
check "it logs in" log_in 2 --persistent
check "the map has two paths" wait_map 2 20 || exit
equals "the edited pathd.conf has survived and applies" "$map" volume0
check "the map accepts a write" dd if=/dev/urandom of="/dev/mapper/$map" bs=4k count=1 oflag=direct conv=nocreat
refused "the installed udev rules apply" "PATHD_PATH=1" 0 udevadm info --query=property --name=/dev/sda
check "the logout succeeds" ctl logout "$iqn"
