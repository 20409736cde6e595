#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Builds the Debian packages as README.md describes, then installs, uses, upgrades and removes them in a
# minimal Debian. Usage: debian.sh RELEASE-BUILD
set -u
build=$1
source=${PATHD_SOURCE:-$(cd "$(dirname "$0")/../.." && pwd)}
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/lib/checks.sh
. "$source/tests/lib/checks.sh"
if [ "$(id -u)" != 0 ]; then
	echo "skip packages: creating a minimal Debian requires root"
	exit 77
fi
# shellcheck source=tests/package/lib.sh
. "$source/tests/package/lib.sh"
root=$work/root
built=$(dirname "$build")/package
cd "$source" || exit 1

# ---- build ----

check "the packages are built" bash tests/package/build "$built" || exit
equals "the packages are built without warnings" "$(grep -E -m1 'warning:' "$built/build.log")" ""
optimisation() { # BUILD: print the daemon's optimization level
	jq -r '.[] | select(.file | endswith("pathd/daemon/main.c")).command' "$1/compile_commands.json" |
		grep -oE -- ' -(O|flto|ffat-lto)[^ ]*' | tr -d '\n'
}
equals "the packages use the optimization flags of a release build" "$(optimisation "$built")" "$(optimisation "$build")"
equals "the package version matches meson.build" "$(dpkg-parsechangelog -S Version)" \
	"$(meson introspect "$build" --projectinfo | jq -r .version)"
equals "lintian reports no issues" "$(lintian --allow-root --info "$built"/*.changes 2>&1)" ""
mkdir "$root"
check "unpack the minimal Debian" tar xf "$built/debian.tar" -C "$root" || exit

# ---- install ----

in_root() { in_debian "$root" "$@"; } # [--net] COMMAND…
succeeds_with() { # NAME PATTERN COMMAND…: COMMAND succeeds and its output matches PATTERN
	refused "$1" "$2" 0 "${@:3}"
}
leftover_files() { find "$root"/{etc,run,usr,var} -name '*pathd*' ! -path '*/var/lib/dpkg/*' ! -path '*/apt/*'; }

cp "$built"/pathd{,-cluster}_*.deb "$root/tmp"
copy_download_settings "$root"
check "apt-get update succeeds" in_root apt-get update -q || exit
succeeds_with "apt installs pathd and prints the next step" 'systemctl enable --now pathd' \
	in_root sh -c 'apt-get install -q -y /tmp/pathd_*.deb'
check "the group pathd is created" grep -q ^pathd: "$root/etc/group"
check "the unprivileged user pathd-engine is created" grep -q ^pathd-engine: "$root/etc/passwd"
equals "installing pathd enables no service" "$(find "$root/etc/systemd" -name '*pathd*')" ""
check "needrestart does not restart pathd" in_root perl -e 'do "/etc/needrestart/conf.d/pathd.conf" == 0 or exit 1;
	exit !grep { "pathd.service" =~ /$_/ } keys %{$nrconf{override_rc}}'
check "pathd-cluster installs" in_root sh -c 'apt-get install -q -y /tmp/pathd-cluster_*.deb tgt libnbd-bin'
equals "installing pathd-cluster enables no service" "$(find "$root/etc/systemd" -name '*pathd*')" ""
install -m 755 debian/tests/first-session "$root/tmp"
check "the autopkgtest first-session passes" in_root --net /tmp/first-session

cp "$built"/cockpit-pathd_*.deb "$root/tmp"
check "cockpit-pathd installs" in_root sh -c 'apt-get install -q -y --no-install-recommends /tmp/cockpit-pathd_*.deb'
succeeds_with "Cockpit finds the page" '^pathd +Storage paths' in_root cockpit-bridge --packages
check "cockpit-pathd contains every file of the page" diff -r tools/cockpit "$root/usr/share/cockpit/pathd"
check "cockpit-pathd is purged" in_root dpkg -P cockpit-pathd

# ---- maps of multipathd ----

# Test how udev would handle such a map. The host's last disk stands in for it, because loop devices can
# change during the test.
echo 'ENV{DM_UUID}="mpath-3600a", ENV{DM_UDEV_RULES_VSN}="2", ENV{DM_COOKIE}="1", ENV{DM_ACTIVATION}="1"' \
	>"$root/etc/udev/rules.d/05-map.rules"
udev_properties() {
	in_root sh -c 'mount -t sysfs -o ro sysfs /sys
		udevadm test --action=change "$(ls -d /sys/block/* | tail -n 1)" 2>/dev/null' |
		grep -vE '^(USEC|SEQ)' | sed 's/^DEVLINKS=/& /' | tr ' ' '\n' | sort # the order of the links is undefined
}
with_rules=$(udev_properties)
check "udevadm test processes the simulated map" grep -q '^DM_ACTIVATION=' <<<"$with_rules"
mkdir "$work/rules"
mv "$root"/lib/udev/rules.d/*-pathd.rules "$work/rules"
equals "the udev rules have no effect if pathd has not run" "$with_rules" "$(udev_properties)"
mv "$work"/rules/* "$root/lib/udev/rules.d/"

# ---- replacing open-iscsi ----

cp "$built"/pathd-compat_*.deb "$root/tmp"
check "pathd-compat installs alongside open-iscsi" in_root sh -c 'apt-get install -q -y open-iscsi && dpkg -i /tmp/pathd-compat_*.deb'
for program in /usr/sbin/iscsiadm /usr/bin/iscsiadm; do
	succeeds_with "$program is provided by pathd-compat" 'that uses pathd' in_root $program --help
done
for program in multipath multipathd; do
	succeeds_with "$program is provided by pathd-compat" 'for pathd' in_root "/usr/sbin/$program" -h
done
check "pathd accepts the settings of pathd-compat" in_root sh -c 'test -s /etc/pathd/conf.d/00-compat.conf && pathd --check-config'
sync_command=$(sed -n 's/^ExecStartPost=-+//p' "$root/lib/systemd/system/pathd.service.d/iscsiadm-sync.conf")
check "the command that pathd-compat adds to pathd.service succeeds" in_root sh -c "${sync_command:-false}"
succeeds_with "the original is available as iscsiadm.original" '^iscsiadm -m discoverydb' in_root iscsiadm.original --help
iscsid_unit=/etc/systemd/system/iscsid.service
install -D /dev/null "$root/etc/pathd/import/services" && ln -s /dev/null "$root$iscsid_unit"
check "pathd-compat replaces the iscsid.service that an import has masked" in_root sh -c "dpkg -i /tmp/pathd-compat_*.deb && grep pathd $iscsid_unit"
check "pathd-compat is purged" in_root dpkg -P pathd-compat
equals "purging masks it again" "$(readlink "$root$iscsid_unit")" /dev/null
rm -r "$root$iscsid_unit" "$root/etc/pathd/import"
succeeds_with "purging restores the original iscsiadm" '^iscsiadm -m discoverydb' in_root iscsiadm --help
check "open-iscsi is purged" in_root dpkg -P open-iscsi

# Newer releases ship the same program in /usr/sbin, which is the same directory as /sbin.
iscsiadm_of() { # VERSION: build a package that contains iscsiadm
	mkdir -p "$work/adm/DEBIAN" "$work/adm/usr/sbin"
	printf '#!/bin/sh\necho original %s\n' "$1" >"$work/adm/usr/sbin/iscsiadm"
	chmod +x "$work/adm/usr/sbin/iscsiadm"
	printf '%s\n' 'Package: adm' "Version: $1" 'Architecture: all' 'Maintainer: x <x@x.invalid>' 'Description: x' \
		>"$work/adm/DEBIAN/control"
	dpkg-deb -b "$work/adm" "$root/tmp/adm-$1.deb" >/dev/null
}
iscsiadm_of 1
iscsiadm_of 2
check "pathd-compat installs alongside an iscsiadm in /usr/sbin" in_root sh -c 'dpkg -i /tmp/adm-1.deb && dpkg -i /tmp/pathd-compat_*.deb'
check "the diverted iscsiadm can be upgraded" in_root dpkg -i /tmp/adm-2.deb
succeeds_with "the upgrade does not replace the iscsiadm of pathd-compat" 'that uses pathd' in_root iscsiadm --help
check "pathd-compat is purged" in_root dpkg -P pathd-compat
succeeds_with "purging restores the upgraded iscsiadm" '^original 2' in_root iscsiadm
printf '#!/bin/sh\nexit 1\n' >"$root/usr/local/bin/ln"
chmod +x "$root/usr/local/bin/ln"
refused "failed installation: dpkg reports the error" 'pathd-compat' 1 in_root sh -c 'dpkg -i /tmp/pathd-compat_*.deb'
rm "$root/usr/local/bin/ln"
check "failed installation: pathd-compat can be purged" in_root dpkg -P pathd-compat
succeeds_with "failed installation: purging restores the original iscsiadm" '^original 2' in_root iscsiadm
echo 1 >"$root/run/iscsid.pid" # PID 1 is sh in that namespace
cat >"$root/tmp/with-sessions" <<-'SH'
	mount -t tmpfs sys /sys && mkdir -p /sys/class/iscsi_session/session1 && echo 812 >/sys/class/iscsi_session/session1/creator
	exec "$@"
SH
hook=$root/usr/share/initramfs-tools/hooks/multipath
mkdir -p "${hook%/*}" && touch "$hook"
succeeds_with "iscsid has sessions: the installation prints a notice" 'iscsid has active sessions' in_root sh /tmp/with-sessions sh -c 'dpkg -i /tmp/pathd-compat_*.deb'
succeeds_with "iscsid has sessions: iscsiadm is not replaced" '^original 2' in_root iscsiadm
check "iscsid has sessions: open-iscsi.service gets no drop-in" test ! -e "$root/etc/systemd/system/open-iscsi.service.d/pathd.conf"
check "multipath is not replaced if the initramfs uses it" test ! -e "$root/usr/sbin/multipath"
rm "$root/run/iscsid.pid" "$root/tmp/with-sessions" "$hook"
check "dpkg-reconfigure succeeds once iscsid has no sessions" in_root dpkg-reconfigure pathd-compat
succeeds_with "dpkg-reconfigure replaces iscsiadm" 'that uses pathd' in_root iscsiadm --help
check "dpkg-reconfigure adds the drop-in for open-iscsi.service" test -e "$root/etc/systemd/system/open-iscsi.service.d/pathd.conf"
check "the multipathd.service of pathd-compat can be enabled" in_root systemctl enable /usr/share/pathd/multipathd.service
check "pathd-compat and the diverted package are purged" in_root dpkg -P pathd-compat adm
equals "purging leaves no program, drop-in or service link" \
	"$(find "$root"/usr/*bin "$root/etc/systemd" -name '*iscsiadm*' -o -name 'pathd.conf' -o -name 'multipathd*')" ""

# ---- upgrade, remove ----

# Simulate a running systemd; the stubs record its commands in $root/calls. A daemon runs with the engine data
# plane, and the pathctl stub can report a different state for it.
mkdir -p "$root/run/systemd/system"
stub() { # NAME: reads the script from standard input
	{ echo '#!/bin/sh'; cat; } >"$root/usr/local/bin/$1"
	chmod +x "$root/usr/local/bin/$1"
}
stub systemctl <<<'echo "$*" >>/calls'
stub pathctl <<<'/usr/bin/pathctl "$@" | sed "$(cat /state-filter)"'
stub while-it-runs <<-'SH'
	pathd --plane engine 2>/dev/null &
	until pathctl status >/dev/null 2>&1; do sleep 0.1; done
	until /usr/bin/pathctl status >/dev/null; do sleep 0.1; done
	"$@"
SH
with_running_daemon() { # REPORTED-STATE COMMAND…
	echo "$1" >"$root/state-filter"
	: >"$root/calls"
	in_root --net while-it-runs "${@:2}"
}
another_version() { # of both packages
	version=$version.1
	next_version "$root/tmp" "$version" "$built"/pathd{,-cluster}_*.deb
}
version=$(dpkg-parsechangelog -S Version)
upgrade=(dpkg -i /tmp/pathd.deb /tmp/pathd-cluster.deb)

echo '# mine' >>"$root/etc/pathd/pathd.conf"
another_version
succeeds_with "upgrade with the engine data plane: the old version keeps running" 'would interrupt I/O' \
	with_running_daemon '' "${upgrade[@]}"
equals "the upgrade does not restart the service" "$(grep -E 'start|stop' "$root/calls" | grep -v pr-helper)" ""
another_version
check "upgrade with the kernel data plane succeeds" with_running_daemon 's/"plane": "engine"/"plane": "kernel"/' "${upgrade[@]}"
equals "upgrade with the kernel data plane restarts the service" "$(grep -E 'start|stop' "$root/calls" | grep -v pr-helper)" "try-restart pathd.service"
another_version
upgrade_with_line() { # LINE: of [chap]
	with_running_daemon 's/"plane": "engine"/"plane": "kernel"/' \
		sh -c 'printf "[chap]\n$0\n" >/etc/pathd/conf.d/test.conf; exec "$@"' "$1" "${upgrade[@]}"
}
mkdir -p "$root/etc/pathd/conf.d"
succeeds_with "an upgrade with a line that prevents the start reports it" 'would fail to start' upgrade_with_line 'required = true'
equals "it does not restart the service" "$(grep -E 'start|stop' "$root/calls" | grep -v pr-helper)" ""
rm "$root/etc/pathd/conf.d/test.conf"
installed=$(in_root dpkg-query -W pathd)
another_version
stub pathd <<<'echo "pathd 0.4.0"'
refused "an upgrade from 0.4.0 is refused" 'to 0.5.0 first' 1 in_root "${upgrade[@]}"
equals "the refused upgrade has unpacked nothing" "$(in_root dpkg-query -W pathd)" "$installed"
rm "$root/usr/local/bin/pathd"
succeeds_with "an upgrade with a line that pathd skips succeeds" no-such-option upgrade_with_line 'no-such-option = yes'
equals "it restarts the service" "$(grep -E 'start|stop' "$root/calls" | grep -v pr-helper)" "try-restart pathd.service"
rm "$root/etc/pathd/conf.d/test.conf"
check "upgrades preserve local changes to pathd.conf" grep -q '^# mine' "$root/etc/pathd/pathd.conf"

refused "removal fails while maps are in use" 'maps are in use' 1 \
	with_running_daemon 's/"clients": 0/"clients": 1/' dpkg -r pathd-cluster pathd
equals "the failed removal does not stop the service" "$(grep 'stop pathd.service' "$root/calls")" ""
mkdir -p "$root/run/pathd/claimed"
touch "$root/run/pathd/claimed/session1"
refused "removal fails if a stopped daemon left kernel maps" 'systemctl start pathd' 1 in_root dpkg -r pathd
rm "$root/run/pathd/claimed/session1"
check "removal succeeds" with_running_daemon '' dpkg -r pathd
equals "removal stops the service" "$(grep -c 'stop pathd.service' "$root/calls")" 1
check "removal keeps the state and configuration" test -e "$root/var/lib/pathd/pathd.db" -a -e "$root/etc/pathd/pathd.conf"
check "purging succeeds" in_root dpkg -P pathd pathd-cluster
rm "$root"/usr/local/bin/*
equals "purging leaves no file, user or group" "$(leftover_files)$(grep -h ^pathd "$root"/etc/{group,passwd})" ""
[ -z "${scenario_failed:-}" ]
