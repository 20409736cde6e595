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
after_version() { # VERSION: runs %pre as for an upgrade
	mkdir -p "$work/bin" && printf '#!/bin/sh\necho pathd %s\n' "$1" >"$work/bin/pathd" && chmod +x "$work/bin/pathd"
	PATH=$work/bin:$PATH sh -c "$(sed -n '/^%pre$/,/^%/{/^%/!p}' "$work/spec")" pre 2
}
refused "an upgrade from 0.4.0 is refused" 'to 0.5.0 first' 1 after_version 0.4.0
for version in 0.5.0 0.10.0; do check "an upgrade from $version is accepted" after_version $version; done
[ -z "${scenario_failed:-}" ]
