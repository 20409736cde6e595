#!/bin/sh
# SPDX-License-Identifier: LGPL-2.1-or-later
# Do not wait here: the logins succeed once the network is up, and dracut waits for the root file system.
{
	/usr/libexec/pathd-boot network
	/usr/libexec/pathd-boot start
} >/dev/kmsg 2>&1

# Limit dracut's wait for each interface; otherwise one dead interface fails the boot. main_loop counts idle
# half seconds.
if [ -s /etc/cmdline.d/40-pathd.conf ]; then
	for pathd_wait in "${hookdir:?}"/initqueue/finished/wait-*.sh; do
		case $(cat "$pathd_wait" 2>/dev/null) in
		*'.did-setup ]') printf '%s\n' "$(cat "$pathd_wait") || [ \"\${main_loop:-0}\" -ge 20 ]" >"$pathd_wait" ;;
		esac
	done
fi
