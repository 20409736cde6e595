#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests which cluster nodes debian/pathd.preinst refuses to upgrade, with stubs of the installed programs.
# rpm.sh compares that script with the one in the spec file.
set -u
source=${PATHD_SOURCE:-$(cd "$(dirname "$0")/../.." && pwd)}
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/lib/checks.sh
. "$source/tests/lib/checks.sh"

lio=36001405f3a1c9e07b2d4856a90c1d7e4 other=3600a098038303053453f463045727a6e
mkdir -p "$work"/{bin,etc/conf.d,run}
printf '#!/bin/sh\n[ "$1" != --version ] || echo "pathd ${version:-0.4.0}"\n' >"$work/bin/pathd"
printf '#!/bin/sh\n[ "$1" != pr ] || cat "%s/status"\n' "$work" >"$work/bin/pathctl"
chmod +x "$work"/bin/*
sed "s,/etc/pathd/,$work/etc/,g; s,/run/pathd/,$work/run/,g" "$source/debian/pathd.preinst" >"$work/preinst"

upgrade() { PATH=$work/bin:$PATH sh "$work/preinst" upgrade; }
is_refused() { refused "$1" 'aptpl = yes .*survive a restart' 1 upgrade; } # NAME
set_maps() { # [WWID STATE]…
	jq -n --arg type "${type:-write-exclusive-registrants}" --args \
		'{ reservations: [$ARGS.positional | _nwise(2) | { map: "data", wwid: .[0], state: .[1], $type }] }' "$@" >"$work/status"
}

printf '[reservation]\n#aptpl = no\n' >"$work/etc/pathd.conf"
set_maps $lio off $other joined
check "a plain LUN on LIO and a cluster disk on another array allow the upgrade" upgrade
for state in joined fenced unregistered; do
	set_maps $other off $lio $state
	is_refused "a cluster disk on LIO in the state $state prevents the upgrade"
done
version=0.5.0 check "a later version is upgraded without a value" upgrade
for line in 'aptpl = yes' ' aptpl=no'; do
	printf '[reservation]\n%s\n' "$line" >"$work/etc/conf.d/cluster.conf"
	check "'$line' in conf.d allows the upgrade" upgrade
done
mv "$work/etc/conf.d/cluster.conf" "$work/etc/pathd.conf"
check "a value in pathd.conf allows the upgrade" upgrade

# 0.4.0 handles the I/O of these maps, and later versions fail it.
would_fail_io() { refused "$1 prevents the upgrade" 'cluster disk without a key' 1 upgrade; } # NAME
type=none set_maps $lio joined $other unregistered
would_fail_io "an unreserved cluster disk without a key"
set_maps $lio joined $other unsupported
would_fail_io "a cluster disk without support for reservations"
set_maps $lio joined $other unregistered
check "a node that waits for an unfence is upgraded" upgrade
printf '[map]\nreservation = yes\n' >"$work/etc/conf.d/map.conf"
set_maps $lio off $other joined
check "'reservation = yes' allows the upgrade of a member" upgrade
set_maps $lio off $other off
would_fail_io "'reservation = yes' on a node that uses no reservations"
printf '[reservation]\nuse = no\n' >"$work/etc/conf.d/map.conf"
check "'use = no' without a cluster disk allows the upgrade" upgrade
printf 'reservation %s\t intent=02 mode=01\n' $other >"$work/run/run-state"
would_fail_io "'use = no' with a stored cluster disk"

rm "$work/etc/pathd.conf" "$work/status"
printf 'reservation %s\t intent=01 mode=02 reserves=01\n' $lio >"$work/run/run-state"
check "without a daemon, a retired LUN allows the upgrade" upgrade
sed -i s/mode=02/mode=01/ "$work/run/run-state"
is_refused "without a daemon, a cluster disk in the run state prevents the upgrade"
[ -z "${scenario_failed:-}" ]
