#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Builds the RPMs from the tarball of "meson dist", as for RHEL 10, and compares them with the Debian packages.
# It uses Debian's rpmbuild and libraries, so it checks neither the names in BuildRequires nor the installation.
# Usage: rpm.sh PACKAGE-BUILD
set -u
debian=$1
# shellcheck source=tests/portability/lib.sh
. "$(dirname "$0")/lib.sh"
needs rpmbuild rpm2cpio cpio
rpm=(--load "$source/tests/package/fedora.macros" --define "_topdir $work" --define "_dbpath $work/database")

requires_isal() { rpmspec "${rpm[@]}" "$@" -q --buildrequires "$source/packaging/pathd.spec" | grep -c isa-l; }
equals "the build needs isa-l on Fedora" "$(requires_isal)" 1
equals "the build does not need isa-l on RHEL" "$(requires_isal --define 'rhel 10')" 0

step "rpmbuild builds the packages" rpmbuild "${rpm[@]}" --define 'rhel 10' --nodeps -tb "$debian"/pathd-*.tar.xz || exit
rpms=("$work"/RPMS/*/*.rpm)
query() { rpm "${rpm[@]}" -qp "$@"; }

# These functions print a line "PACKAGE MODE PATH" for each file, and another for each configuration file.
rpm_files() {
	query --qf '[%{=NAME} %{FILEMODES:perms} %{FILENAMES}\n]' "${rpms[@]}" | grep -v '^[^ ]* d'
	query --qf '[%{=NAME} %{FILEFLAGS:fflags} %{FILENAMES}\n]' "${rpms[@]}" | sed -n 's/ cn / configuration /p'
}
debian_files() {
	local file name
	for file in "$debian"/*.deb; do
		name=$(dpkg-deb -f "$file" Package)
		[[ $name != *-dbgsym ]] || continue
		dpkg-deb -c "$file" | awk -v name="$name" '!/^d/ { print name, $1, substr($6, 2) }'
		dpkg-deb -I "$file" conffiles 2>/dev/null | sed "s/^/$name configuration /"
	done
}
# Removes the differences that come from the conventions of the distributions.
comparable() {
	sed -E 's/\.gz$//; s, /lib/, /usr/lib/,; s,/zsh/vendor-completions/,/zsh/site-functions/,' |
		grep -vE -e '/usr/share/(licenses|lintian)/|/usr/share/doc/[^/]*/(changelog|copyright)$|/\.build-id/' \
			-e '/initramfs-tools/|/needrestart/|/pathd/open-iscsi.conf$' | sort
}
at_least "the RPMs contain files" "$(rpm_files | comparable | wc -l)" 100
equals "each RPM has the files, modes and configuration files of its Debian package" \
	"$(diff <(rpm_files | comparable) <(debian_files | comparable) | grep '^[<>]' | xargs)" ""

mkdir "$work/root"
for file in "${rpms[@]}"; do
	rpm2cpio "$file" | cpio --quiet -idD "$work/root"
done
equals "the RPMs own their directories" "$(find "$work/root" -mindepth 1 -type d -printf '/%P\n' | grep pathd |
	grep -vxFf <(query -l "${rpms[@]}") | xargs)" ""
equals "no RPM for RHEL needs isa-l" "$(query --requires "${rpms[@]}" | grep isal)" ""
for scriptlet in POSTIN PREUN POSTUN; do
	query --qf "%|$scriptlet?{%{$scriptlet}}|\n" "${rpms[@]}"
done >"$work/scriptlets"
check "the scriptlets have valid syntax" sh -n "$work/scriptlets"
equals "the scriptlets have no unknown macro" "$(grep '^ *%' "$work/scriptlets")" ""
check "they create the users from a file that is installed" \
	test -s "$work/root$(sed -nE 's/^systemd-sysusers ([^ ]+).*/\1/p' "$work/scriptlets" | grep . || echo /none)"
check "the daemon accepts the configuration" "$work/root/usr/sbin/pathd" --check-config --config "$work/root/etc/pathd/pathd.conf"
