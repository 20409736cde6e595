# SPDX-License-Identifier: LGPL-2.1-or-later
# Functions for builds with the compilers and libraries of other Debian suites and architectures.
# Sets $source, $work, and $directory, which keeps the downloads and builds between runs.
source=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
directory=${PATHD_TEST_BUILD:-$source/build-test}/portability
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/lib/checks.sh
. "$source/tests/lib/checks.sh"
# shellcheck source=tests/lib/suite.sh
. "$source/tests/lib/suite.sh"

# The libraries that every build needs.
libraries=(libc6-dev libaio-dev libcmocka-dev libdevmapper-dev libinih-dev libjson-c-dev
	libsqlite3-dev libsystemd-dev libudev-dev liburcu-dev nettle-dev)
# The programs that a build in a chroot needs, besides the compiler.
programs=(coreutils dash meson ninja-build pkg-config sed)
options=(-Dwerror=true -Dbuildtype=plain)

# unpack_root ROOT SUITE ARCHITECTURE PACKAGE...: unpacks the packages and their dependencies into ROOT, without
# running their scripts. An existing ROOT is kept for a week, because the packages of sid change.
unpack_root() (
	local root=$1 package link name
	mkdir -p "$directory" && exec 8>"$root.lock" && flock 8 || return
	[ -z "$(find "$root/packages" -mtime -7 2>/dev/null)" ] || [ "$(<"$root/packages")" != "${*:2}" ] || return 0
	rm -rf "$root" && mkdir -p "$root"/{dev,etc,proc,source,sys,tmp} && cd "$root" || return
	for name in bin lib lib64 sbin; do
		mkdir -p usr/$name && ln -s usr/$name $name || return
	done
	other_suite "$2" "$3" && apt-get -q "${apt[@]}" install -y --download-only --no-install-recommends "${@:4}" || return
	for package in apt/archives/*.deb; do
		dpkg-deb --fsys-tarfile "$package" | tar -x --keep-directory-symlink --exclude=./usr/share/{doc,locale,man} || return
	done
	# A cross compiler would follow an absolute link to the host's file.
	find usr -type l -lname '/*' | while read -r link; do
		ln -sfnr "$root$(readlink "$link")" "$link"
	done
	rm -rf apt && echo "${*:2}" >packages
)

# in_root ROOT COMMAND...: runs COMMAND in ROOT, with the source tree in /source.
in_root() {
	# shellcheck disable=SC2016 # the inner shell expands these
	unshare --mount --net --pid --fork --kill-child sh -ec '
		mount -t proc proc "$1/proc"
		mount -t sysfs -o ro sysfs "$1/sys"
		mount --rbind /dev "$1/dev"
		mount -t tmpfs tmp "$1/tmp"
		mount --bind -o ro "$0" "$1/source"
		echo "127.0.0.1 localhost" >"$1/etc/hosts"
		ip link set lo up
		ip address add 127.0.0.2/8 dev lo # for AI_ADDRCONFIG
		exec env -i PATH=/usr/sbin:/usr/bin LC_ALL=C.UTF-8 chroot "$@"' "$source" "$@"
}

# configure_in_root ROOT COMPILER MESON-OPTION...: creates the build directory /COMPILER in ROOT, unless it exists.
configure_in_root() {
	[ -f "$1/$2/build.ninja" ] || in_root "$1" env CC="$2" meson setup "/$2" /source "${options[@]}" "${@:3}"
}

# step NAME COMMAND...: like check, but the whole output goes to the log, and the reason is its first errors.
step() {
	"${@:2}" >"$work/step.out" 2>&1
	local status=$?
	cat "$work/step.out" >&2
	[ $status != 0 ] || { ok "$1"; return 0; }
	not_ok "$1" "$({ grep -aE -m 3 'error:|ERROR|FAIL  |TIMEOUT|^E: ' "$work/step.out" || tail -n 3 "$work/step.out"; } | tr '\n' ' ')"
	return 1
}
