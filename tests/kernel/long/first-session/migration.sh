# SPDX-License-Identifier: LGPL-2.1-or-later
# The later boots of first-session.sh. iscsid and multipathd serve LVM on a map, a plain disk, and a volume that a
# platform has attached with a manual login. The host is migrated to pathd and back, with reboots in between.

prefix=iqn.2026-01.org.example
plain_disk=/dev/disk/by-path/ip-10.0.1.2:3260-iscsi-$prefix:plain-lun-0
units=(iscsid.socket iscsid.service open-iscsi.service multipathd.socket multipathd.service)

logged_in_targets() { cat /sys/class/iscsi_session/*/targetname | sed 's/.*://' | sort | xargs; }
map_of() { # NAME: prints the device of the map on that target's LUN
	lsblk --noheadings --list --output PATH,TYPE "/dev/disk/by-path/ip-10.0.1.2:3260-iscsi-$prefix:$1-lun-0" |
		sed -n 's/  *mpath$//p' | grep .
}
has_two_paths() { [ "$(dmsetup status "$(map_of "$1")" | grep -oE ':[0-9]+ A ' | wc -l)" = 2 ]; } # NAME
attach_volume() { iscsiadm -m node -T $prefix:platform --login && within 15 has_two_paths platform; }
has_file_systems() { [ "$(cat /srv/{lvm,plain}/name | xargs)" = "lvm plain" ]; }

# Print what pathd must leave as it was: the state of the units, and the files of systemd and the original tools.
# multipathd keeps a binding and a commented WWID for the map that a plain disk has briefly during the revert.
original_state() {
	systemctl is-enabled "${units[@]}"
	systemctl is-active "${units[@]}"
	find /etc/systemd/system | sort
	find /etc/iscsi /etc/multipath* -type f ! -name bindings ! -name wwids -exec md5sum {} + | sort
	sed -n 's,^/\(.*\)/$,\1,p' /etc/multipath/wwids | grep -Ff - /etc/multipath/{wwids,bindings}
}
has_original_state() { original_state | diff /root/original-state -; }

start_verifying() { # FILE…: writes a new block to each file and reads it back, again and again
	local file
	rm -f $work/enough
	: >$work/rounds
	until [ -e $work/enough ]; do
		head -c 64k /dev/urandom >$work/block
		for file in "$@"; do
			dd if=$work/block of="$file" bs=64k oflag=direct conv=notrunc status=none &&
				dd if="$file" bs=64k count=1 iflag=direct status=none | cmp - $work/block || exit 1
		done
		tenths >>$work/rounds
		sleep 2 # leave time on the guest's only CPU
	done &
	writer=$!
}
stop_verifying() { # OCCASION
	check "I/O continues after $1" writer_progresses
	touch $work/enough
	intact check "no I/O error and no wrong data during $1" wait $writer
}

create_file_system() { # NAME DEVICE
	mkfs.ext4 -q "$2" && mkdir "/srv/$1" && echo "$2 /srv/$1 ext4 _netdev,nofail 0 0" >>/etc/fstab &&
		systemctl daemon-reload && mount "/srv/$1" && echo "$1" >"/srv/$1/name"
}
log_in_with_iscsid() {
	iscsiadm -m discovery -t st -p 10.0.1.2 &&
		iscsiadm -m node -T $prefix:lvm -o update -n node.startup -v automatic &&
		iscsiadm -m node -T $prefix:plain -o update -n node.startup -v automatic &&
		systemctl restart open-iscsi.service && within 15 has_two_paths lvm && within 15 test -b $plain_disk
}
set_up_original_tools() {
	sed -i /mpath0/d /etc/fstab
	printf '%s\n' 'defaults {' 'find_multipaths yes' 'user_friendly_names yes' '}' >/etc/multipath.conf
	check "open-iscsi, multipath-tools and LVM are installed" eval \
		'apt-get install --no-install-recommends open-iscsi multipath-tools lvm2 && systemctl start iscsid.socket multipathd' &&
		check "iscsid logs in to the automatic targets" log_in_with_iscsid &&
		check "LVM is set up on the map" eval 'vgcreate data "$(map_of lvm)" && lvcreate -L 32M -n files data' &&
		check "the logical volume is mounted" create_file_system lvm /dev/data/files &&
		check "the plain disk is mounted" create_file_system plain $plain_disk &&
		check "the platform attaches its volume" attach_volume &&
		original_state >/root/original-state
}

install_pathd() {
	refused "the package recommends the import" "pathctl import" 0 apt-get install /root/pathd.deb
	mkdir -p /etc/pathd/conf.d
	printf '%s\n' '[session]' 'path-timeout = 10s' >/etc/pathd/conf.d/slow.conf # the guest's disk is slow
}
import_under_io() {
	start_verifying /srv/{lvm,plain}/block "$(map_of platform)"
	install_pathd
	refused "pathd does not start alongside multipathd" "pathd.service" 1 systemctl start pathd
	equals "systemd does not restart it" "$(systemctl show -P ActiveState,NRestarts pathd | sort | xargs)" "0 failed"
	printf '%s\n' '[claim]' 'transports = none' >/etc/pathd/conf.d/wrong.conf
	refused "an import fails if pathd may claim no disk" "services were restored" 1 env PATHD_CHANGEOVER_TIMEOUT=10 pathctl import
	check "the failed import leaves the original tools as they were" has_original_state
	check "iscsid recovers its sessions" within 15 eval '[ "$(iscsiadm -m session -P 1 | grep -c "Connection State: LOGGED IN")" = 5 ]'
	rm /etc/pathd/conf.d/wrong.conf
	check "the import succeeds" pathctl import
	equals "the import keeps all sessions" "$(logged_in_targets)" "lvm lvm plain platform platform"
	check "status reports no problem after the import" within 6 pathctl status --check || pathctl status >&2
	stop_verifying "the import"
}

revert_and_purge() {
	check "pathd provides both file systems after a reboot" within 15 has_file_systems
	equals "pathd does not repeat the manual login" "$(logged_in_targets)" "lvm lvm plain"
	check "status reports no problem after that reboot" within 6 pathctl status --check || pathctl status >&2
	check "the platform attaches its volume through pathd" eval \
		'pathctl login $prefix:platform && within 15 has_two_paths platform'
	start_verifying /srv/lvm/block "$(map_of platform)"
	refused "the revert is refused while the plain disk is mounted" /srv/plain 1 pathctl import --revert
	check "the revert succeeds without the plain disk" eval 'umount /srv/plain && pathctl import --revert' || cat $work/check.out >&2
	equals "the revert keeps all logins" "$(logged_in_targets)" "lvm lvm plain platform platform"
	check "the package is purged after the revert" apt-get purge pathd
	stop_verifying "the revert and the purge"
	check "the revert and the purge leave the original tools as they were" eval 'within 6 has_original_state || has_original_state'
}

has_no_path_policy() { pathctl map list --json | grep -E "\"no_path\": ?\"$1\""; } # POLICY
edit_with_compat() {
	local name_file=/etc/iscsi/initiatorname.iscsi
	check "pathd-compat is set up" eval 'apt-get install /root/pathd-compat.deb && pathctl reload &&
		systemctl unmask multipathd.socket multipathd.service && systemctl start multipathd' || return
	cp /etc/multipath.conf $name_file $work
	printf '%s\n' 'overrides {' 'no_path_retry queue' '}' >>/etc/multipath.conf
	check "reconfigure applies an edit" eval 'multipathd reconfigure && has_no_path_policy queue'
	cp $work/multipath.conf /etc
	check "a restart of multipathd applies an edit" eval 'systemctl restart multipathd && within 6 has_no_path_policy timeout'
	echo "InitiatorName=$prefix:new" >$name_file
	check "a restart of iscsid reports a name that it cannot apply" eval \
		'systemctl restart iscsid && ! pidof iscsid && journalctl --sync && journalctl -u iscsid | grep "cannot apply $name_file"'
	cp $work/initiatorname.iscsi $name_file
	check "pathd-compat is purged" eval 'systemctl mask --now multipathd.socket multipathd.service && apt-get purge pathd-compat'
}

purge_without_revert() {
	check "the original tools provide both file systems after a reboot" within 15 has_file_systems
	equals "iscsid does not repeat the manual login" "$(logged_in_targets)" "lvm lvm plain"
	check "the map has both paths under multipathd" within 15 has_two_paths lvm
	original_state >/root/original-state
	install_pathd
	check "a new import succeeds" pathctl import
	edit_with_compat
	check "the package is purged without a revert" eval 'umount /srv/{lvm,plain} && vgchange -an data && apt-get purge pathd'
	check "the purge leaves the original tools as they were" eval 'within 6 has_original_state || has_original_state'
	check "the original tools provide the map again" within 15 has_two_paths lvm
}
