#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs the documented build commands, and the default release build, in a copy of the source.
set -u
source=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/lib/checks.sh
. "$source/tests/lib/checks.sh"
needs meson ninja

mkdir "$work/source" && cd "$work/source" || exit 1
tar -C "$source" --anchored --exclude='./build*' --exclude=./.git -c . | tar -x
run() { # COMMANDS
	rm -rf build
	[ -n "$1" ] && DESTDIR=$work/root bash -ec "$1" >"$work/log" 2>&1 || { tail -n 5 "$work/log"; return 1; }
}
check "the commands of install.md succeed" run "$(grep '^meson ' docs/howto/install.md)"
check "they install a daemon that runs" "$work/root/usr/sbin/pathd" --version
check "the commands of hacking.md succeed" run "$(grep '^meson ' docs/hacking.md)"
check "a release build with all tests succeeds" run 'meson setup build -Dbuildtype=release && ninja -C build'
check "its tests with wrapped functions pass" meson test -C build conditions queues
