# SPDX-License-Identifier: LGPL-2.1-or-later
# Functions shared by the package tests. Needs $source, the top directory of the source tree.

# readme_commands HEADING: print the first command block below HEADING in README.md, without comments.
readme_commands() {
	awk -v heading="## $1" '
		/^## / { below = $0 == heading }
		below && /^```/ { if (inside) exit; inside = 1; next }
		inside' "$source/README.md" | sed -E 's/ +#.*//; /^$/d'
}

# make_tarball DIRECTORY: run "meson dist" and leave pathd-VERSION.tar.xz in DIRECTORY. meson packs only the last
# commit, so it runs in a temporary repository that has the uncommitted changes too.
make_tarball() (
	copy=$(mktemp -d) || exit
	trap 'rm -rf "$copy"' EXIT
	git -C "$source" ls-files -z | tar c -C "$source" --null --ignore-failed-read -T - | tar x -C "$copy"
	# shellcheck disable=SC2046 # a Git hook sets variables that name the real repository
	unset $(git rev-parse --local-env-vars)
	git -C "$copy" init -q && git -C "$copy" add --force . &&
		git -C "$copy" -c user.name=test -c user.email=test@pathd.invalid -c commit.gpgsign=false commit -qm copy &&
		meson setup "$copy/build" "$copy" -Dtests=false && meson dist -C "$copy/build" --no-tests &&
		mv "$copy"/build/meson-dist/pathd-*.tar.xz "$1"
)

# in_debian DIRECTORY [--net] COMMAND…: run COMMAND with DIRECTORY as its root; with --net, in a new network
# namespace. Any processes that it leaves running are killed.
in_debian() {
	local directory=$1 net=()
	shift
	[ "$1" != --net ] || { net=(--net); shift; }
	unshare --mount --pid --fork --kill-child "${net[@]}" sh -c '
		mount -t proc proc "$0/proc"
		ip link set lo up
		exec env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
			LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive chroot "$0" "$@"' "$directory" "$@"
}

# copy_download_settings DIRECTORY: let that Debian download packages in the same way as this host.
copy_download_settings() {
	apt-config dump | sed -n '/^Acquire::.*Proxy/p' >"$1/etc/apt/apt.conf.d/90proxy"
}

# next_version DIRECTORY VERSION FILE…: repack the packages with only their version changed.
next_version() {
	local directory=$1 version=$2 file unpacked
	shift 2
	unpacked=$(mktemp -d) || return
	for file in "$@"; do
		rm -rf "${unpacked:?}"/*
		dpkg-deb -R "$file" "$unpacked/package" &&
			sed -i -E "s/^(Version: |Depends: pathd \(= )[^)]*/\1$version/" "$unpacked/package/DEBIAN/control" &&
			dpkg-deb -b "$unpacked/package" "$directory/$(basename "${file%%_*}").deb" || return
	done >/dev/null
	rm -rf "$unpacked"
}

# The procedures of docs/howto/install.md, for a guest that has packages in /root/old and /root/new.
upgrade_packages() {
	pathd --check-config && systemctl restart pathd && mkdir -p /root/saved &&
		cp -a /var/lib/pathd/pathd.db.copy /etc/pathd /root/saved && install_packages_of new &&
		pathd --check-config && runs_package new
}
downgrade_packages() { # the initramfs gets the initiator name from the daemon, so that must still respond
	install_packages_of old && pathctl node show && systemctl stop pathd && cp -a /root/saved/pathd /etc &&
		cp -a /root/saved/pathd.db.copy /var/lib/pathd && pathd --restore-state && systemctl start pathd && runs_package old
}
# The old and the new packages can have the same version number, so these two functions compare checksums of files.
install_packages_of() { # old|new
	local package
	dpkg -i /root/"$1"/*.deb || return
	for package in /root/"$1"/*.deb; do
		dpkg-deb --info "$package" md5sums | env -C / md5sum --check --quiet || return
	done
}
runs_package() { # old|new: fails if the other package has the same daemon
	local running age matches=''
	running=$(md5sum <"/proc/$(systemctl show -P MainPID pathd)/exe") || return
	for age in old new; do
		! dpkg-deb --info /root/$age/pathd_*.deb md5sums | grep -qxF "${running%-}usr/sbin/pathd" || matches+=" $age"
	done
	[ "$matches" = " $1" ] || { echo "the running daemon should be only in the $1 package, but is in:${matches:- neither}"; false; }
}
