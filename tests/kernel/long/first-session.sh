#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Follows a new user: runs the commands from README.md on a minimal Debian under systemd, against a target
# with two portals and CHAP. Then tests a reboot, a path failure, an upgrade and the final cleanup. Two more
# boots test the migration from open-iscsi and multipath-tools and back; see first-session/migration.sh.
# With the argument "upgrade COMMIT", it runs the two boots of first-session/upgrade.sh instead.
# The script runs three times: on the host, to assemble the Debian system; as the guest's process 1, to
# create the target and network and switch to that system; and as a service in that system.
# DEBIAN_SUITE selects another Debian release. Set PATHD_TEST_BUILD to give it separate packages.
here=$(dirname "$(readlink -e "${BASH_SOURCE[0]}")")
source=$(cd "$here/../../.." && pwd)
# shellcheck source=tests/package/lib.sh
. "$source/tests/package/lib.sh"

# ---- on the host ----

if [ "${1:-}" != init ] && [ "${1:-}" != run ]; then
	build=${PATHD_TEST_BUILD:-$source/build-test}
	work=$build/first-session${1:+-$1}
	boots=(first second third fourth)
	rm -rf "$work"
	mkdir -p "$work"/root || exit 1
	share=$(mktemp -d /dev/shm/pathd-first-session.XXXXXX) || exit 1 # tmpfs, because a busy disk stalls the guest
	trap 'rm -rf "$work" "$share"' EXIT
	# shellcheck source=tests/lib/checks.sh
	. "$source/tests/lib/checks.sh"
	check "the packages and a minimal Debian system are built" bash "$source/tests/package/build" "$build/package" || exit
	tar x -C "$work/root" -f "$build/package/debian.tar" || exit 1
	cp "$build"/package/pathd{,-cluster}_*.deb "$work/root/root"
	directory_of() { sed -nE "s,^(.* \.)?(/.*)/$1$,\2,p"; } # FILE: prints its directory from the file list on standard input
	equals "systemd units are installed in the directory that this Debian release uses" "$(dpkg -c "$build"/package/pathd_*.deb | directory_of pathd.service)" \
		"$(directory_of rescue.service <"$work/root/var/lib/dpkg/info/systemd.list")"
	equals "udev rules are installed in the directory that this Debian release uses" "$(dpkg -c "$build"/package/pathd_*.deb | directory_of 59-pathd.rules)" \
		"$(directory_of 50-udev-default.rules <"$work/root/var/lib/dpkg/info/udev.list")"
	copy_download_settings "$work/root"
	# The guest cannot reach a mirror.
	check "apt downloads the package's dependencies" in_debian "$work/root" sh -c \
		'apt-get update -q && apt-get install -q -y --download-only /root/pathd*_*.deb &&
		apt-get install -q -y --download-only --no-install-recommends open-iscsi multipath-tools lvm2' || exit
	next_version "$work/root/root" 9.9 "$build"/package/pathd_*.deb || exit 1
	next_version "$work/root/root" 9.9 "$build"/package/pathd-compat_*.deb || exit 1
	if [ "${1:-}" = upgrade ]; then
		boots=(first second)
		mkdir "$work"/root/root/{old,new}
		cp "$build/previous/$2"/pathd{,-cluster,-compat}_*.deb "$work/root/root/old" &&
			cp "$build"/package/pathd{,-cluster,-compat}_*.deb "$work/root/root/new" || exit 1
	fi
	truncate -s 64M "$share"/{vol0,lvm,plain,platform}.img
	truncate -s 1G "$share/top.img" # holds the guest's changes across its reboot
	mkfs.ext4 -q -E lazy_itable_init=1,lazy_journal_init=1 "$share/top.img" || exit 1
	for boot in "${boots[@]}"; do
		"$here/../boot" --keep --init --name "$boot-session" --mem 1024 --share "$share" \
			"$0" init "$work/root" || exit
	done
	exit
fi

# ---- as process 1 ----

readme_target=iqn.2026-01.org.example:vol0
chap_secret=a-secret-of-the-readme
# targetcli fails without a system bus, on which it looks for tcmu-runner.
targetcli=(dbus-run-session -- sh -c 'DBUS_SYSTEM_BUS_ADDRESS=$DBUS_SESSION_BUS_ADDRESS exec targetcli "$@"' sh)
allow_initiator() { # [COMMAND...]: runs targetcli through COMMAND
	local k
	for k in 1 2; do
		"$@" "${targetcli[@]}" "/iscsi/$readme_target/tpg$k/acls" create "$(</share/initiator)" &&
			"$@" "${targetcli[@]}" "/iscsi/$readme_target/tpg$k/acls/$(</share/initiator)" \
				set auth userid=host1 password=$chap_secret || return
	done
}

make_target() {
	network 2
	ip addr add 192.0.2.1/24 dev i1
	ip addr add 198.51.100.1/24 dev i2
	ip -n tgt addr add 192.0.2.10/24 dev t1
	ip -n tgt addr add 198.51.100.10/24 dev t2
	ln -s /share/{lvm,plain,platform}.img /tmp/
	start_lio
	in_target "${targetcli[@]}" <<-TEXT
		set global auto_add_default_portal=false auto_save_on_exit=false
		/backstores/fileio create vol0 /share/vol0.img wwn=4f6b1c2a-7d35-4e80-9a11-5c0de2b3f701
		/iscsi create $readme_target
		cd /iscsi/$readme_target
		create 2
		tpg1/luns create /backstores/fileio/vol0
		tpg2/luns create /backstores/fileio/vol0
		tpg1/portals create 192.0.2.10
		tpg2/portals create 198.51.100.10
		tpg1/ set attribute authentication=1
		tpg2/ set attribute authentication=1
		exit
	TEXT
	for name in lvm:2 plain:1 platform:2; do
		lio_disk "${name%:*}" 64
		lio_target "iqn.2026-01.org.example:${name%:*}" "${name#*:}" "${name%:*}"
	done
	[ ! -e /share/initiator ] || allow_initiator
}
become_debian() { # ROOT
	local debian=/tmp/debian top=/tmp/top
	mkdir $debian $top
	load_modules loop ext4
	mount -o loop /share/top.img $top
	mkdir -p $top/{upper,work}
	mount -t overlay -o "lowerdir=$1,upperdir=$top/upper,workdir=$top/work" overlay $debian
	mkdir -p $debian/{lib/modules,out,share,root/pathd,etc/systemd/system.conf.d}
	mount --bind /lib/modules $debian/lib/modules
	mount --bind "$source" $debian/root/pathd
	# The minimal system has no targetcli, so it runs the host's.
	mkdir -p $debian/array
	mount --bind / $debian/array
	mount --move /out $debian/out
	mount --move /share $debian/share
	echo 'APT::Get::Assume-Yes "true";' >$debian/etc/apt/apt.conf.d/90yes
	# The guest may take minutes to find its devices.
	printf '%s\n' '[Manager]' DefaultDeviceTimeoutSec=900 DefaultTimeoutStartSec=900 \
		>$debian/etc/systemd/system.conf.d/timeouts.conf
	cat >$debian/etc/systemd/system/first-session.service <<-UNIT
		[Unit]
		Requires=multi-user.target
		After=multi-user.target
		[Service]
		Type=oneshot
		RemainAfterExit=yes
		TimeoutStartSec=infinity
		SuccessExitStatus=SIGTERM
		WorkingDirectory=/root/pathd
		Environment=HOME=/root LC_ALL=C.UTF-8
		ExecStart=/bin/bash /root/pathd/tests/kernel/long/first-session.sh run
		StandardOutput=append:/out/lines
		StandardError=append:/out/log
	UNIT
	exec switch_root $debian /lib/systemd/systemd --unit=first-session.service \
		</dev/null >/dev/console 2>&1
}
if [ "$1" = init ]; then
	export PATHD_GUEST_WORK=/run/guest
	# shellcheck source=tests/kernel/lib.sh
	. "$here/../lib.sh"
	make_target >>/out/log 2>&1
	trap - EXIT
	become_debian "$2" 2>>/out/log
fi

# ---- as a service in the Debian system ----

work=/run/first-session
mkdir -p $work
# shellcheck source=tests/lib/checks.sh
. "$source/tests/lib/checks.sh"

on_array() { # COMMAND...
	unshare --mount sh -c 'for name in sys proc dev run; do mount --rbind /$name /array/$name; done; exec chroot /array "$@"' sh "$@"
}
add_to_access_list() { # uses the output of the last check
	grep -oE -m1 '(iqn|naa|eui)\.[^ ]+' $work/check.out >/share/initiator
	check "targetcli accepts the initiator name" allow_initiator on_array
}
# Runs the commands of the README's first session. Each line that follows a command must be in its output.
run_first_session() {
	local line began
	while IFS= read -r line <&3; do
		if [[ $line != '$ '* ]]; then
			equals "it prints: $line" "$(grep -xF -- "$line" $work/check.out)" "$line"
			continue
		fi
		line=${line#'$ '}
		began=$(tenths)
		check "$line" eval "$line" || break
		echo "# took $(in_seconds $(($(tenths) - began))): $line" >&2
		sed "s/^/# /" $work/check.out >&2
		[[ $line != "pathctl node show"* ]] || add_to_access_list || break
	done 3< <(readme_commands "A first session")
	[ -z "${scenario_failed:-}" ]
}
seconds() { cut -d. -f1 /proc/uptime; }
tenths() { sed -E 's/\.(.).*/\1/' /proc/uptime; }
in_seconds() { echo "$(($1 / 10)).$(($1 % 10)) s"; }
within() { # SECONDS COMMAND…: retries until COMMAND succeeds or the time expires
	local end=$(($(seconds) + $1 * checks_timeout_factor))
	until "${@:2}" >/dev/null 2>&1; do
		[ "$(seconds)" -lt $end ] || return 1
		sleep 0.2
	done
}
status_matches() { pathctl status --check | grep -q "$1"; }

first_session() {
	local began
	began=$(seconds)
	echo $chap_secret >/root/chap-secret
	check "the package is installed" eval "$(readme_commands Install | grep '^apt install' || echo false)" &&
		run_first_session || return
	rm /root/chap-secret # install.md says that the login at the next boot does not need it
	echo "# the first session took $(($(seconds) - began)) s" >&2
	check "status reports no problem" pathctl status --check || pathctl status >&2
	check "pathd(8) has the same fstab line" grep -qxF "$(tail -n 1 /etc/fstab)" docs/man/pathd.8
	echo "from before" >/mnt/file
	# The guest's disk is slow.
	mkdir -p /etc/pathd/conf.d
	printf '%s\n' '[session]' 'path-timeout = 10s' >/etc/pathd/conf.d/slow.conf
}

# Writes in the background during the administrative steps.
start_writing() {
	while dd if=/dev/zero of=/mnt/written bs=64k count=4 oflag=direct status=none && [ ! -e $work/enough ]; do
		tenths >>$work/rounds
		sleep 0.5 # leave time on the guest's only CPU
	done &
	writer=$!
}
writer_progresses() { # checks that the writer makes progress
	local before
	before=$(wc -l <$work/rounds)
	within 30 eval '[ "$(wc -l <$work/rounds)" -gt $((before + 1)) ]'
}
second_session() {
	check "the volume is mounted after a reboot" eval '[ "$(cat /mnt/file)" = "from before" ]' || return
	check "status reports no problem after the reboot" within 30 pathctl status --check
	equals "both sessions use CHAP" "$(pathctl session list --output session | grep '^[0-9]' |
		xargs -n 1 pathctl session show | grep -c 'auth  *chap as host1')" 2
	start_writing
	check "I/O continues when the link of one path goes down" eval 'ip link set i1 down && writer_progresses'
	check "status reports one usable path of two" within 30 status_matches 'paths_usable=1;;;0;2'
	check "the path recovers when the link comes up" eval 'ip link set i1 up && within 60 pathctl status --check'
	check "I/O continues across a daemon restart" eval 'systemctl restart pathd && writer_progresses'
	check "I/O continues across a package upgrade" eval 'dpkg -i /root/pathd.deb && writer_progresses'
	refused "logout is refused while the volume is mounted" 'mounted at /mnt' 1 pathctl logout --all
	refused "package removal is refused while the volume is mounted" 'maps are in use' 100 apt remove pathd
	check "I/O continues after the refused logout and removal" writer_progresses
	systemctl stop pathd
	refused "package removal is also refused while the daemon is stopped" 'systemctl start pathd' 100 apt remove pathd
	check "I/O continues while the daemon is stopped" writer_progresses
	touch $work/enough
	check "no write failed" wait $writer
	longest=$(awk 'NR > 1 && $1 - last > most { most = $1 - last } { last = $1 } END { print most }' $work/rounds)
	echo "# the longest pause between writes: $(in_seconds "$longest")" >&2
	check "the package is purged after the volume is unmounted" eval 'umount /mnt && systemctl start pathd && apt purge pathd'
	equals "the purge leaves no session, map or directory" "$(ls -d /sys/class/iscsi_session/* /sys/block/dm-* /etc/pathd /var/lib/pathd /run/pathd 2>/dev/null)" ""
}

# shellcheck source=tests/kernel/long/first-session/migration.sh
. "$here/first-session/migration.sh"
# shellcheck source=tests/kernel/long/first-session/upgrade.sh
. "$here/first-session/upgrade.sh"
echo >>/root/boots
case $([ ! -d /root/old ] || echo upgrade-)$(wc -l </root/boots) in
1) first_session ;;
2) second_session && set_up_original_tools && import_under_io ;;
3) revert_and_purge ;;
4) purge_without_revert ;;
upgrade-1) migrate_with_old_version && upgrade_and_downgrade ;;
upgrade-2) revert_old_import && upgrade_alongside_iscsid ;;
esac
journalctl -b --no-pager >/out/journal
dmesg >/out/dmesg
[ -n "${scenario_failed:-}" ]
echo $((1 - $?)) >/out/status
systemctl --no-block reboot
