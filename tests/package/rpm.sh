#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks that packaging/pathd.spec parses and lists exactly the files that meson installs.
# Usage: rpm.sh RELEASE-BUILD
set -u
build=$1
source=${PATHD_SOURCE:-$(cd "$(dirname "$0")/../.." && pwd)}
spec=$source/packaging/pathd.spec
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/lib/checks.sh
. "$source/tests/lib/checks.sh"

check "rpmspec parses the spec file" eval 'rpmspec --load "$source/tests/package/fedora.macros" --define "buildroot $work/root" \
	-P "$spec" >"$work/spec"' || exit
equals "the spec version matches meson.build" "$(sed -nE 's/^Version: +//p' "$work/spec")" \
	"$(meson introspect "$build" --projectinfo | jq -r .version)"
# Ignore two warnings: the source has no download URL, and the BuildRoot tag is obsolete.
equals "rpmlint reports no issues" \
	"$(rpmlint "$spec" | grep -E ' [EW]: ' | grep -vE 'invalid-url Source0|no-buildroot-tag')" ""
check "meson install" env DESTDIR="$work/root" meson install -C "$build" --no-rebuild
check "the spec file installs its additional files" env -C "$source" sh -ec "$(grep '^install ' "$work/spec")"
equals "%files matches the installed files" \
	"$(diff <(sed -nE '/^%files/,$s/^(%config\(noreplace\) |%exclude )?(\/[^*]*).*/\2/p' "$work/spec" | sort) \
		<(find "$work/root" -type f -printf '/%P\n' | sed 's,^/lib/,/usr/lib/,' | sort))" ""
refusals() { # FILE: print the code that refuses to remove the package, including its messages
	sed -nE '/clients=/,/logout --all/{s/^\s*//; /^#/d; s/ \|\| .*//; p}' "$1"
}
check "the spec file checks for maps in use before removal" [ -n "$(refusals "$spec")" ]
equals "the removal check matches debian/pathd.prerm" "$(refusals "$spec")" "$(refusals "$source/debian/pathd.prerm")"
upgrade_check() { sed -nE '/^check_upgrade\(\)/,/^}/{s/^\s*//; /^#/d; p}' "$1"; } # FILE
check "the spec file checks the host before an upgrade" grep -q 'check_upgrade || exit 1' "$work/spec"
equals "the upgrade check matches debian/pathd.preinst" "$(upgrade_check "$work/spec")" "$(upgrade_check "$source/debian/pathd.preinst")"
[ -z "${scenario_failed:-}" ]
