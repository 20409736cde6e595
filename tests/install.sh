#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that `meson install` installs every file in the right location. Usage: install.sh BUILD
set -u
build=$1
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT

if ! DESTDIR=$root meson install -C "$build" --no-rebuild >"$root/install.log" 2>&1; then
	echo "not ok meson install: $(tail -1 "$root/install.log")"
	exit 1
fi
expect() { # WHAT PATTERN
	if [ -n "$(find "$root" -type f -path "$2" | head -1)" ]; then
		echo "ok installs $1"
	else
		echo "not ok installs $1: no file $2"
	fi
}
expect "the daemon" '*/sbin/pathd'
expect "the command" '*/bin/pathctl'
expect "the unit" '*/systemd/system/pathd.service'
expect "the unit for the machine's end" '*/systemd/system/pathd-shutdown.service'
expect "what it runs" '*/libexec/pathd-shutdown'
expect "the unit for the machine's start" '*/systemd/system/pathd-early.service'
expect "the unit that waits for volumes" '*/systemd/system/pathd-volumes.service'
expect "what an initramfs runs" '*/libexec/pathd-boot'
expect "the hook of initramfs-tools" '*/initramfs-tools/hooks/pathd'
expect "the module of dracut" '*/dracut/modules.d/90pathd/module-setup.sh'
expect "what changes over" '*/libexec/pathd-changeover'
expect "the rules for paths" '*/udev/rules.d/59-pathd.rules'
expect "the rules for maps" '*/udev/rules.d/56-dm-pathd.rules'
expect "the rule that skips those of multipath-tools" '*/udev/rules.d/56-dm-claim-pathd.rules'
expect "that rule, where device-mapper's come sooner" '*/udev/rules.d/11-dm-claim-pathd.rules'
expect "the rules for maps, where device-mapper's come sooner" '*/udev/rules.d/11-dm-pathd.rules'
expect "the unit's other rights" '*/pathd/engine.conf'
expect "the group" '*/sysusers.d/pathd.conf'
expect "the journal's catalog" '*/systemd/catalog/pathd.catalog'
expect "pathd-events(7)" '*/man7/pathd-events.7*'
expect "the configuration" '*/etc/pathd/pathd.conf'
expect "the fence agent" '*/sbin/fence_pathd'
expect "the substitute for mpathpersist" '*/sbin/pathd-mpathpersist'
expect "pathd-mpathpersist(8)" '*/man8/pathd-mpathpersist.8*'
expect "the substitute for iscsiadm" '*/libexec/pathd-compat/iscsiadm'
expect "pathd-iscsiadm(8)" '*/man8/pathd-iscsiadm.8*'
expect "the helper for QEMU" '*/sbin/pathd-pr-helper'
expect "its socket" '*/systemd/system/pathd-pr-helper.socket'
expect "its unit" '*/systemd/system/pathd-pr-helper@.service'
expect "pathd-pr-helper(8)" '*/man8/pathd-pr-helper.8*'
expect "metrics" '*/sbin/pathd-metrics'
expect "their socket" '*/systemd/system/pathd-metrics.socket'
expect "their unit" '*/systemd/system/pathd-metrics@.service'
expect "alerts" '*/pathd/metrics/pathd.rules.yml'
expect "a board" '*/pathd/metrics/grafana-pathd.json'
expect "pathd-metrics(8)" '*/man8/pathd-metrics.8*'
expect "scripts for bpftrace" '*/pathd/trace/latency.bt'
expect "the check for watchdog(8)" '*/share/pathd/pathd_check'
expect "pathd-cluster(7)" '*/man7/pathd-cluster.7*'
expect "fence_pathd(8)" '*/man8/fence_pathd.8*'
expect "pathd(8)" '*/man8/pathd.8*'
expect "the how-to pages" '*/doc/pathd/howto/open-iscsi.md'
expect "the pictures" '*/doc/pathd/top.svg'
expect "pathctl(1)" '*/man1/pathctl.1*'
expect "pathd.conf(5)" '*/man5/pathd.conf.5*'
expect "the completion" '*/bash-completion/completions/pathctl'
expect "the zsh completion" '*/zsh/site-functions/_pathctl'
expect "the fish completion" '*/fish/vendor_completions.d/pathctl.fish'
expect "the Cockpit page" '*/share/cockpit/pathd/manifest.json'
expect "the interface" '*/org.pathd.varlink'
expect "a multipath for other programs" '*/pathd-compat/multipath'
expect "a multipathd for other programs" '*/pathd-compat/multipathd'
expect "its unit" '*/share/pathd/multipathd.service'
expect "pathd-multipath(8)" '*/man8/pathd-multipath.8*'

unit=$(find "$root" -name pathd.service)
if [ -n "$unit" ] && grep -q '^Type=notify$' "$unit" && grep -q '^WatchdogSec=' "$unit" &&
	grep -Eq '^ExecStart=/.*/pathd$' "$unit" && ! grep -q '@[a-z]*@' "$unit"; then
	echo "ok the unit notifies, has a watchdog and starts the installed daemon"
else
	echo "not ok the unit notifies, has a watchdog and starts the installed daemon: see $unit"
fi
missing=''
for word in '^FileDescriptorStoreMax=[0-9]{4,}$' '^RuntimeDirectoryPreserve=yes$' '^Before=.*remote-fs-pre.target' \
	'^CapabilityBoundingSet=.*CAP_SYS_ADMIN' '^CapabilityBoundingSet=.*CAP_DAC_OVERRIDE' '^RestrictAddressFamilies=.*AF_NETLINK' \
	'^LimitNOFILE=65536$'; do
	grep -Eq "$word" "$unit" || missing+=" $word"
done
grep -q '^Conflicts=' "$unit" && missing+=" no-Conflicts="
if [ -z "$missing" ]; then
	echo "ok the unit keeps descriptors, comes before file systems, may drive the kernel"
else
	echo "not ok the unit keeps descriptors, comes before file systems, may drive the kernel: it lacks$missing"
fi
# exposed LIMIT NAME: check the exposure level from `systemd-analyze security`, in tenths, of the
# pathd.service installed below $root.
exposed() {
	if systemd-analyze security --offline=yes --root="$root" --threshold="$1" --no-pager pathd.service \
		>"$root/security" 2>&1; then
		echo "ok $2"
	else
		echo "not ok $2: $(tail -n 1 "$root/security")"
	fi
}
if command -v systemd-analyze >/dev/null; then
	mkdir -p "$root/etc/systemd/system/pathd.service.d"
	exposed 45 "the unit takes what can be taken away"
	find "$root" -name engine.conf -exec cp {} "$root/etc/systemd/system/pathd.service.d" \;
	exposed 16 "and more in the engine plane"
else
	echo "skip what units take away: systemd-analyze"
fi
conf=$(find "$root" -path '*/etc/pathd/pathd.conf')
daemon=$(find "$root" -path '*/sbin/pathd')
hardening=$(readelf --wide --dynamic --segments --dyn-syms "$daemon")
for pattern in 'Flags:.* PIE' BIND_NOW GNU_RELRO 'GNU_STACK.* RW ' __stack_chk_fail __snprintf_chk; do
	if grep -q "$pattern" <<<"$hardening"; then
		echo "ok the daemon is hardened: $pattern"
	else
		echo "not ok the daemon is hardened: $pattern: readelf does not show it"
	fi
done
if "$daemon" --check-config --config "$conf" 2>"$root/conf.log"; then
	echo "ok the installed configuration is valid"
else
	echo "not ok the installed configuration is valid: $(cat "$root/conf.log")"
fi
echo '# edited' >"$conf"
if DESTDIR=$root meson install -C "$build" --no-rebuild >"$root/install.log" 2>&1 && [ "$(<"$conf")" = '# edited' ]; then
	echo "ok a second installation keeps the edited configuration"
else
	echo "not ok a second installation keeps the edited configuration: $(head -1 "$conf")"
fi

rules=$(find "$root" -name '*-pathd.rules')
if [ -n "$rules" ] && [ "$(echo "$rules" | xargs grep -l '^# pathd [0-9][0-9.]*$' | wc -l)" -eq 6 ]; then
	echo "ok the rules say of which version they are"
else
	echo "not ok the rules say of which version they are: see $rules"
fi
