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
	echo "skip packages: only root can make a clean Debian"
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
equals "they are as fast as a release build" "$(optimisation "$built")" "$(optimisation "$build")"
equals "their version is meson.build's" "$(dpkg-parsechangelog -S Version)" \
	"$(meson introspect "$build" --projectinfo | jq -r .version)"
equals "lintian has nothing to say" "$(lintian --allow-root --info "$built"/*.changes 2>&1)" ""
mkdir "$root"
check "a bare Debian" tar xf "$built/debian.tar" -C "$root" || exit

# ---- install ----

in_root() { in_debian "$root" "$@"; } # [--net] COMMAND…
says() { # NAME PATTERN COMMAND…: COMMAND succeeds and its output matches PATTERN
	refused "$1" "$2" 0 "${@:3}"
}
traces() { find "$root"/{etc,run,usr,var} -name '*pathd*' ! -path '*/var/lib/dpkg/*' ! -path '*/apt/*'; }

cp "$built"/pathd{,-cluster}_*.deb "$root/tmp"
let_debian_fetch "$root"
check "packages are found" in_root apt-get update -q || exit
says "apt installs it, and tells the next step" 'systemctl enable --now pathd' \
	in_root sh -c 'apt-get install -q -y /tmp/pathd_*.deb'
check "the group is there" grep -q ^pathd: "$root/etc/group"
check "and a user without rights" grep -q ^pathd-engine: "$root/etc/passwd"
equals "it does not start at boot" "$(find "$root/etc/systemd" -name '*pathd*')" ""
check "needrestart leaves it alone" in_root perl -e 'do "/etc/needrestart/conf.d/pathd.conf" == 0 or exit 1;
	exit !grep { "pathd.service" =~ /$_/ } keys %{$nrconf{override_rc}}'
check "the part for clusters" in_root sh -c 'apt-get install -q -y /tmp/pathd-cluster_*.deb tgt libnbd-bin'
equals "neither does that" "$(find "$root/etc/systemd" -name '*pathd*')" ""
install -m 755 debian/tests/first-session "$root/tmp"
check "a first session" in_root --net /tmp/first-session

# ---- maps of multipathd ----

# Test how udev would handle such a map. The host's last disk stands in for it, because loop devices can
# change during the test.
echo 'ENV{DM_UUID}="mpath-3600a", ENV{DM_UDEV_RULES_VSN}="2", ENV{DM_COOKIE}="1", ENV{DM_ACTIVATION}="1"' \
	>"$root/etc/udev/rules.d/05-map.rules"
look_at_map() {
	in_root sh -c 'mount -t sysfs -o ro sysfs /sys
		udevadm test --action=change "$(ls -d /sys/block/* | tail -n 1)" 2>/dev/null' |
		grep -vE '^(USEC|SEQ)' | sed 's/^DEVLINKS=/& /' | tr ' ' '\n' | sort # the order of the links is undefined
}
with_rules=$(look_at_map)
check "udev looks at a map" grep -q '^DM_ACTIVATION=' <<<"$with_rules"
mkdir "$work/rules"
mv "$root"/lib/udev/rules.d/*-pathd.rules "$work/rules"
equals "where pathd has not run, its rules change nothing" "$with_rules" "$(look_at_map)"
mv "$work"/rules/* "$root/lib/udev/rules.d/"

# ---- replacing open-iscsi ----

cp "$built"/pathd-compat_*.deb "$root/tmp"
check "the part for callers of iscsiadm" in_root sh -c 'apt-get install -q -y open-iscsi && dpkg -i /tmp/pathd-compat_*.deb'
for program in /usr/sbin/iscsiadm /usr/bin/iscsiadm; do
	says "$program is ours" 'over pathd' in_root $program --help
done
for program in multipath multipathd; do
	says "$program is ours" 'for maps of pathd' in_root "/usr/sbin/$program" -h
done
says "the original is beside it" '^iscsiadm -m discoverydb' in_root iscsiadm.original --help
check "it is removed" in_root dpkg -P pathd-compat
says "and the original is back" '^iscsiadm -m discoverydb' in_root iscsiadm --help
check "which nobody needs here" in_root dpkg -P open-iscsi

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
check "beside a newer iscsiadm" in_root sh -c 'dpkg -i /tmp/adm-1.deb && dpkg -i /tmp/pathd-compat_*.deb'
check "which is updated" in_root dpkg -i /tmp/adm-2.deb
says "and does not come in its place" 'over pathd' in_root iscsiadm --help
check "it is removed" in_root dpkg -P pathd-compat
says "and the newest is back" '^original 2' in_root iscsiadm
printf '#!/bin/sh\nexit 1\n' >"$root/usr/local/bin/ln"
chmod +x "$root/usr/local/bin/ln"
refused "an installation that ends in the middle" 'pathd-compat' 1 in_root sh -c 'dpkg -i /tmp/pathd-compat_*.deb'
rm "$root/usr/local/bin/ln"
check "can be taken back" in_root dpkg -P pathd-compat
says "with the original in its place" '^original 2' in_root iscsiadm
echo 1 >"$root/run/iscsid.pid" # PID 1 is sh in that namespace
cat >"$root/tmp/with-sessions" <<-'SH'
	mount -t tmpfs sys /sys && mkdir -p /sys/class/iscsi_session/session1 && echo 812 >/sys/class/iscsi_session/session1/creator
	exec "$@"
SH
hook=$root/usr/share/initramfs-tools/hooks/multipath
mkdir -p "${hook%/*}" && touch "$hook"
says "where iscsid has sessions" 'iscsid has sessions' in_root sh /tmp/with-sessions sh -c 'dpkg -i /tmp/pathd-compat_*.deb'
says "its iscsiadm stays" '^original 2' in_root iscsiadm
check "and its service logs out" test ! -e "$root/etc/systemd/system/open-iscsi.service.d/pathd.conf"
check "nor is multipath replaced, which the boot needs" test ! -e "$root/usr/sbin/multipath"
rm "$root/run/iscsid.pid" "$root/tmp/with-sessions" "$hook"
check "later it is replaced" in_root dpkg-reconfigure pathd-compat
says "with the rest" 'over pathd' in_root iscsiadm --help
check "and its service spares disks" test -e "$root/etc/systemd/system/open-iscsi.service.d/pathd.conf"
check "its multipathd is enabled" in_root systemctl enable /usr/share/pathd/multipathd.service
check "all are removed" in_root dpkg -P pathd-compat adm
equals "and nothing is left in their place" \
	"$(find "$root"/usr/*bin "$root/etc/systemd" -name '*iscsiadm*' -o -name 'pathd.conf' -o -name 'multipathd*')" ""

# ---- upgrade, remove ----

# Simulate a running systemd; the stubs record its commands in $root/asked. A daemon runs with the engine data
# plane, and the pathctl stub can report a different state for it.
mkdir -p "$root/run/systemd/system"
stub() { # NAME: reads the script from standard input
	{ echo '#!/bin/sh'; cat; } >"$root/usr/local/bin/$1"
	chmod +x "$root/usr/local/bin/$1"
}
stub systemctl <<<'echo "$*" >>/asked'
stub pathctl <<<'/usr/bin/pathctl "$@" | sed "$(cat /told)"'
stub while-it-runs <<-'SH'
	pathd --plane engine 2>/dev/null &
	until pathctl status >/dev/null 2>&1; do sleep 0.1; done
	until /usr/bin/pathctl status >/dev/null; do sleep 0.1; done
	"$@"
SH
while_it_runs() { # REPORTED-STATE COMMAND…
	echo "$1" >"$root/told"
	: >"$root/asked"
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
says "upgrade in the engine plane: the old version runs on" 'old version runs on' \
	while_it_runs '' "${upgrade[@]}"
equals "and is left alone" "$(grep -E 'start|stop' "$root/asked" | grep -v pr-helper)" ""
another_version
check "upgrade in the kernel plane" while_it_runs 's/"plane": "engine"/"plane": "kernel"/' "${upgrade[@]}"
equals "the new version starts" "$(grep -E 'start|stop' "$root/asked" | grep -v pr-helper)" "try-restart pathd.service"
another_version
says "upgrade with a mistake in the configuration: the old version runs on" 'one of before runs on' \
	while_it_runs 's/"plane": "engine"/"plane": "kernel"/' \
	sh -c 'echo "[portl]" >>/etc/pathd/pathd.conf; exec "$@"' - "${upgrade[@]}"
equals "and is left alone" "$(grep -E 'start|stop' "$root/asked" | grep -v pr-helper)" ""
sed -i '/portl/d' "$root/etc/pathd/pathd.conf"
check "the configuration is the administrator's" grep -q '^# mine' "$root/etc/pathd/pathd.conf"

refused "maps in use: it is not removed" 'maps are in use' 1 \
	while_it_runs 's/"clients": 0/"clients": 1/' dpkg -r pathd-cluster pathd
equals "and runs on" "$(grep 'stop pathd.service' "$root/asked")" ""
mkdir -p "$root/run/pathd/claimed"
touch "$root/run/pathd/claimed/session1"
refused "maps left to the kernel by a daemon that ended: neither" 'systemctl start pathd' 1 in_root dpkg -r pathd
rm "$root/run/pathd/claimed/session1"
check "removed" while_it_runs '' dpkg -r pathd
equals "after it was stopped" "$(grep -c 'stop pathd.service' "$root/asked")" 1
check "its state and configuration are still there" test -e "$root/var/lib/pathd/pathd.db" -a -e "$root/etc/pathd/pathd.conf"
check "purged" in_root dpkg -P pathd pathd-cluster
rm "$root"/usr/local/bin/*
equals "nothing of it is left" "$(traces)$(grep -h ^pathd "$root"/etc/{group,passwd})" ""
[ -z "${scenario_failed:-}" ]
