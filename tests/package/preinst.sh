#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests when debian/pathd.preinst requires a value for `aptpl`, with stubs of the installed programs.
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
	jq -n '{ reservations: [$ARGS.positional | _nwise(2) | { map: "data", wwid: .[0], state: .[1] }] }' --args "$@" >"$work/status"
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

rm "$work/etc/pathd.conf" "$work/status"
printf 'reservation %s\t intent=01 mode=02 reserves=01\n' $lio >"$work/run/run-state"
check "without a daemon, a retired LUN allows the upgrade" upgrade
sed -i s/mode=02/mode=01/ "$work/run/run-state"
is_refused "without a daemon, a cluster disk in the run state prevents the upgrade"
[ -z "${scenario_failed:-}" ]
