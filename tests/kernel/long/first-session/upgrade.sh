# SPDX-License-Identifier: LGPL-2.1-or-later
# The boots of `first-session.sh upgrade`. The packages of an earlier commit migrate the host of migration.sh, which also
# has a target with CHAP. They are upgraded, downgraded and upgraded again, and the new version reverts the import.

use_chap_with_iscsid() {
	local setting
	sed -n 's/^InitiatorName=//p' /etc/iscsi/initiatorname.iscsi >/share/initiator
	allow_initiator on_array && iscsiadm -m discoverydb -t st -p 192.0.2.10 -o new --discover || return
	for setting in startup=automatic session.auth.{authmethod=CHAP,username=host1,password=$chap_secret}; do
		iscsiadm -m node -T "$readme_target" -o update -n "node.${setting%=*}" -v "${setting#*=}" || return
	done
	iscsiadm -m node -T "$readme_target" --login && within 15 has_chap_paths 2
}
chap_map() { echo /dev/disk/by-id/dm-uuid-mpath-360014054f6b1c2a7d354e809a115c0de; }
has_chap_paths() { [ "$(dmsetup status "$(chap_map)" | grep -oE ':[0-9]+ A ' | wc -l)" = "$1" ]; } # N
# Disabling a portal group closes its sessions.
logs_in_again() {
	local enable=/sys/kernel/config/target/iscsi/$readme_target/tpgt_1/enable
	echo 0 >"$enable" && within 6 has_chap_paths 1 && echo 1 >"$enable" && within 6 has_chap_paths 2
}
host_state() {
	cat /sys/block/dm-*/{dev,dm/name,dm/uuid}
	ls -d /sys/class/iscsi_session/* /sys/block/dm-*/slaves/*
	pathctl node show --json | grep '"name"'
	pathctl persistent list --names | sort
	pathctl map list --output map,wwid,policy,no_path | sort
	iscsiadm -m node
	find /etc/systemd/system /usr/sbin/{iscsiadm,multipath,multipathd} -printf '%p %l\n' | sort
	find /etc/systemd/system /etc/pathd/{conf.d,import} -type f -exec md5sum {} + | sort
}
is_healthy() { within 6 pathctl status --check || pathctl status --check; }
keeps_everything() { # OCCASION PROCEDURE
	host_state >"$work/before"
	check "$1 succeeds" "$2" || return
	sed 's/^/# /' "$work/check.out" >&2
	check "status reports no problem after $1" is_healthy
	check "$1 keeps the names, sessions, settings and files" eval 'host_state | diff $work/before -'
	check "a new CHAP login succeeds after $1" logs_in_again
}

install_old_version() { # PACKAGE…
	apt-get install "$@" && mkdir -p /etc/pathd/conf.d &&
		printf '%s\n' '[session]' 'path-timeout = 10s' >/etc/pathd/conf.d/slow.conf # the guest's disk is slow
}
migrate_with_old_version() {
	set_up_original_tools &&
		check "iscsid logs in with CHAP" use_chap_with_iscsid &&
		original_state >/root/original-state &&
		check "the old version is installed" install_old_version /root/old/pathd{,-cluster}_*.deb &&
		check "the old version migrates the host" pathctl import &&
		check "its pathd-compat is set up" eval 'apt-get install /root/old/pathd-compat_*.deb && pathctl reload &&
			systemctl unmask multipathd.socket multipathd.service && systemctl start multipathd' &&
		check "the old version reports no problem" is_healthy
}
upgrade_and_downgrade() {
	start_verifying /srv/{lvm,plain}/block "$(map_of platform)" "$(chap_map)"
	keeps_everything "the upgrade" upgrade_packages
	cp /etc/multipath.conf "$work"
	printf '%s\n' 'overrides {' 'no_path_retry queue' '}' >>/etc/multipath.conf
	check "an edit of multipath.conf applies to the old import" eval 'multipathd reconfigure && has_no_path_policy queue'
	cp "$work/multipath.conf" /etc
	check "the edit is undone" eval 'multipathd reconfigure && ! has_no_path_policy queue'
	keeps_everything "the downgrade" downgrade_packages
	keeps_everything "the second upgrade" upgrade_packages
	stop_verifying "the upgrades and the downgrade"
}

revert_old_import() {
	check "the new version provides both file systems after a reboot" within 15 has_file_systems
	check "status reports no problem after that reboot" is_healthy
	equals "it repeats only the automatic logins" "$(logged_in_targets)" "lvm lvm plain vol0 vol0"
	start_verifying /srv/lvm/block "$(chap_map)"
	check "pathd-compat is purged" eval 'systemctl mask --now multipathd.socket multipathd.service && apt-get purge pathd-compat'
	check "the new version reverts the old import" eval 'umount /srv/plain && pathctl import --revert'
	equals "the revert keeps all logins" "$(logged_in_targets)" "lvm lvm plain vol0 vol0"
	check "the packages are purged" apt-get purge pathd
	stop_verifying "the revert and the purge"
	check "the original tools are as they were" eval 'within 6 has_original_state || has_original_state'
}

replace_only_multipathd() { install_old_version /root/old/pathd_*.deb && pathctl import --keep-iscsid && pidof iscsid && is_healthy; }
upgrade_alongside_iscsid() {
	rm /root/new/pathd-*.deb
	start_verifying /srv/lvm/block "$(chap_map)"
	check "the old version replaces only multipathd" replace_only_multipathd || return
	keeps_everything "the upgrade alongside iscsid" upgrade_packages
	check "the new version then replaces iscsid too" eval 'pathctl import && ! pidof iscsid'
	check "it logs in with the secret of iscsid" logs_in_again
	stop_verifying "that upgrade and the import"
}
