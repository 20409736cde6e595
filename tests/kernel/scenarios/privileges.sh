#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs pathd under the installed pathd.service, with its restricted privileges: in the kernel data plane, as
# an unprivileged user in the engine data plane, and in the kernel data plane again. Then tests services
# that wait for their volume.
# The script runs three times: on the host; as the guest's process 1, to set up a minimal systemd system;
# and as a service in that system.
here=$(dirname "$(readlink -e "${BASH_SOURCE[0]}")")
# shellcheck source=/dev/null
[ "${1:-}" != run ] || . /out/start
if [ "${PATHD_GUEST:-}" != yes ]; then
	exec "$here/../boot" --init --mem 768 --limit 900 "$0" init
fi
if [ "$1" = init ]; then
	# shellcheck source=tests/kernel/systemd.sh
	. "$here/../systemd.sh"
	make_machine
	mkdir -p /etc/pathd
	umask 077
	echo secret-of-ours >/etc/pathd/ours
	umask 022
	cat >/etc/pathd/pathd.conf <<-CONF
		[session]
		path-timeout = 5s
		[reservation]
		cluster-id = aabbccccbbaa
		node-id = 1
		[nbd]
		socket-group = disk
	CONF
	echo "1 a" >/etc/pathd/nodes
	systemd-sysusers "$PATHD_SOURCE/packaging/sysusers.conf" >>/out/log 2>&1
	become_systemd "$here/privileges.sh"
fi

export PATHD_GUEST_WORK=/run/guest
mkdir -p "$PATHD_GUEST_WORK"
# shellcheck source=tests/kernel/lib.sh
. "$here/../lib.sh"

status_of() { awk -v what="$1:" '$1 == what { print $2; exit }' "/proc/$(systemctl show -P MainPID "${2:-pathd}")/status"; } # FIELD [UNIT]
journal_matches() { journalctl -b -u pathd -u pathd-early -o cat --no-pager | grep -E "$1"; }
check_no_permission_errors() {
	check "the journal contains the startup message" journal_matches 'pathd .* is ready'
	equals "the journal contains no permission or resource limit error" "$(journal_matches 'Operation not permitted|Permission denied|Cannot allocate memory|Resource temporarily unavailable')" "" # strerror(3)
}
writes() { dd if=/dev/urandom of="/dev/mapper/$map" bs=64k count=4 oflag=direct status=none; }
has_key() { ctl pr keys | grep -q aabbccccbbaa0001; }
check_exporter() {
	local exporter=(setpriv --reuid pathd-metrics --regid pathd-metrics --init-groups)
	cp "$scenario_build/pathd-metrics@.service" "$PATHD_SOURCE/packaging/pathd-metrics.socket" /etc/systemd/system/
	systemctl daemon-reload
	systemctl start pathd-metrics.socket
	exec {scraper}<>/dev/tcp/127.0.0.1/10326
	printf 'GET /metrics HTTP/1.0\r\n\r\n' >&$scraper
	check "the exporter's service reads the maps" grep -q "^pathd_map_info.*$map" <&$scraper
	exec {scraper}<&-
	refused "the exporter's user cannot make changes" "permission denied" 1 "${exporter[@]}" pathctl rescan --all
}
# Sends READ KEYS to the QEMU helper with a descriptor of the map, and prints the SCSI status.
helper_status() { # OPEN-FLAG
	python3 - "/dev/mapper/$map" "$1" <<'PYTHON'
import os, socket, sys
link = socket.socket(socket.AF_UNIX)
link.connect("/run/pathd/pr-helper.sock")
link.recv(4)
link.sendall(bytes(4))
socket.send_fds(link, [bytes([0x5e, 0, 0, 0, 0, 0, 0, 1]) + bytes(8)], [os.open(sys.argv[1], getattr(os, sys.argv[2]))])
print(link.recv(104, socket.MSG_WAITALL)[3])
PYTHON
}
check_qemu_helper() {
	install "$scenario_build/tools/pathd-pr-helper" /usr/sbin/
	cp "$scenario_build/pathd-pr-helper@.service" "$PATHD_SOURCE/packaging/pathd-pr-helper.socket" /etc/systemd/system/
	systemctl daemon-reload
	systemctl start pathd-pr-helper.socket
	check "the QEMU helper has a system call filter" eval 'systemctl show -P SystemCallFilter pathd-pr-helper@any | grep -w ioctl | grep -qvw mount'
	equals "the QEMU helper's service reads the keys" "$(helper_status O_RDWR)" 0
	equals "it refuses a descriptor that was opened with O_PATH" "$(helper_status O_PATH)" 2
	systemctl stop pathd-pr-helper.socket
}
# The daemon needs the kernel's log and the host's mounts for this, in spite of its sandbox.
check_io_errors() {
	local k
	check "a file system is mounted" eval 'mkfs.ext4 -qF "/dev/mapper/$map" && mount -o errors=remount-ro "/dev/mapper/$map" /mnt' || return
	check "the map stops queueing" ctl map set "$map" --no-path fail
	for k in 1 2; do fault carrier on $k; done
	check "it cannot commit a change without a path" eval '! { touch /mnt/file && sync /mnt/file && sync -f /mnt; }'
	for k in 1 2; do fault carrier off $k; done
	check "both paths recover" wait_until 60 has_active "$map" 2
	touch /mnt/other 2>/dev/null
	at_least "the daemon has counted the errors" "$(map_field "$map" stats.errors)" 1
	check "the status names the stopped file system" wait_until 10 json_matches 0 \
		'any(.problems[]; .event == "file-system-stopped" and (.reason | contains("/mnt")))' ctl status
	umount /mnt
	check "the map queues again" ctl map set "$map" --no-path auto
}
# A second daemon is node 2. It stops when it has registered its key.
join_as_node_2() {
	local work=$work/b
	local pathd_run=$work pathd_state='' pathd_options=(--plane engine) pathd_pid
	mkdir "$work" && start_pathd - <<<$'[initiator]\nname = iqn.2026-01.org.example:b'
	ctl node set --cluster-id aabbccccbbaa --node-id 2 --nodes 1=a,2=b && ctl portal add 10.0.1.2 &&
		ctl login "$iqn" --user bob --secret-file /etc/pathd/ours && ctl pr join mpath0 && end_pathd
}
check_fence() {
	check "a second node joins" join_as_node_2 || return
	check "it is fenced" ctl pr fence 2
	check "the journal has the fence" wait_until 30 eval \
		'journalctl PATHD_EVENT=key-preempted --no-pager | grep "map $map: .*aabbccccbbaa0002 (node 2)"'
}
early_instance() {
	local restrictions
	restrictions="$(status_of Seccomp) $(status_of CapBnd)"
	systemctl stop pathd
	rm /run/pathd/has-run
	mkdir -p /run/pathd/early
	check "the early-boot instance starts" systemctl start pathd-early
	equals "it has the same restrictions" "$(status_of Seccomp pathd-early) $(status_of CapBnd pathd-early)" "$restrictions"
	check "it adopts the map" wait_until 60 usable 2
	check "the service takes over from it" eval 'systemctl start pathd && wait_until 60 usable 2'
}

kernel_plane() {
	equals "no module of pathd is loaded yet" "$(grep -E '^(iscsi_tcp|dm_multipath|dm_queue_length) ' /proc/modules)" ""
	check "kernel data plane: the service starts" systemctl start pathd || return
	equals "status reports the kernel data plane" "$(ctl status --json | jq -r .plane)" kernel
	equals "seccomp and NoNewPrivileges are active" "$(status_of Seccomp) $(status_of NoNewPrivs)" "2 1"
	equals "the daemon lacks CAP_SYS_MODULE" $((0x$(status_of CapBnd) >> 16 & 1)) 0
	check "discovery and a CHAP login succeed" eval 'ctl portal add 10.0.1.2 && ctl portal add 10.0.2.2 &&
		ctl login "$iqn" --user bob --secret-file /etc/pathd/ours --persistent' || return
	check "a map with two paths is created" wait_map 2 30 || return
	check "the node joins" ctl pr join "$map"
	check "the reservation key is registered" has_key
	check "a write to the map succeeds" writes
	check_exporter
	check_qemu_helper
	check_fence
	equals "two threads of the daemon use SCHED_RR" "$(chrt -a -p "$(systemctl show -P MainPID pathd)" | grep -c SCHED_RR)" 2
	at_least "the daemon's memory is locked (KiB)" "$(status_of VmLck)" 1000
	fault carrier on 1
	check "a path fails on carrier loss" wait_until 30 has_active "$map" 1
	check "I/O continues on the other path" writes
	fault carrier off 1
	check "the path recovers" wait_until 60 has_active "$map" 2
	check_io_errors
	touch "$work/writing"
	while [ -e "$work/writing" ]; do writes || exit 1; done &
	writer=$!
	sessions=$(kernel_sessions)
	check "the service restarts during I/O" systemctl restart pathd
	check "the restart preserves the sessions and paths" eval '[ "$(kernel_sessions)" = "$sessions" ] && has_active "$map" 2'
	check "the service reloads its configuration" systemctl reload pathd
	rm "$work/writing"
	check "no write fails during the restart and reload" wait $writer
	early_instance
	check_no_permission_errors
	check "logout succeeds" ctl logout "$iqn"
	check "the service stops" systemctl stop pathd
}

nbd() { qemu-io -f raw -c "$1" "nbd+unix:///?socket=/run/pathd/nbd/$map.sock"; }
usable() { [ "$(usable_paths "$map")" = "$1" ]; }
# Code that runs as pathd-engine prepares the files that satisfy the conditions of pathd-early.service, which pathd.service wants.
check_engine_user() {
	local as_engine=(setpriv --reuid pathd-engine --regid pathd-engine --init-groups)
	install -m 600 <(echo precious) /etc/only-root
	"${as_engine[@]}" sh -c "cd /run/pathd && rm has-run pathd.lock && mkdir early && ln -s /etc/only-root pathd.lock"
	systemctl start pathd-early 2>/dev/null
	equals "the early-boot instance refuses the directory of pathd-engine" "$(systemctl show -P ExecMainStatus pathd-early)" 4
	equals "no pathd runs as root" "$(pgrep -u 0 -x pathd)" ""
	equals "the target of the user's link is unchanged" "$(</etc/only-root)" precious
	systemctl stop pathd-early
	rm -r /run/pathd/{early,pathd.lock}
	touch /run/pathd/has-run
	systemctl reset-failed
}
engine_plane() {
	mkdir -p /etc/systemd/system/pathd.service.d
	ln -s /usr/share/pathd/engine.conf /etc/systemd/system/pathd.service.d/
	systemctl daemon-reload
	usermod -aG disk pathd-engine
	check "engine: the service starts with the kernel data plane's state" systemctl start pathd || return
	equals "the daemon runs as pathd-engine without capabilities" "$(stat -c %U "/proc/$(systemctl show -P MainPID pathd)") $(status_of CapBnd)" \
		"pathd-engine 0000000000000000"
	equals "pathd-engine owns the state directory" "$(find /var/lib/pathd ! -user pathd-engine)" ""
	equals "the group pathd can use the control socket" "$(stat -c '%G %a' /run/pathd/pathd.sock)" "pathd 660"
	check "the persistent login is restored" wait_until 60 eval 'map=$(maps) && [ -n "$map" ] && usable 2' || return
	map=$(maps)
	equals "socket-group can use the NBD socket" "$(stat -c '%G %a' "/run/pathd/nbd/$map.sock")" "disk 660"
	check "the reservation key is registered" wait_until 20 has_key
	check "an NBD write succeeds" nbd "write -P 7 0 64k"
	fault carrier on 1
	check "a path fails on carrier loss" wait_until 30 usable 1
	check "I/O continues on the other path" nbd "read -P 7 0 64k"
	fault carrier off 1
	check "the path recovers" wait_until 60 usable 2
	check "the service restarts with the engine" systemctl restart pathd
	check "both paths are usable after the restart" wait_until 60 usable 2
	check "the service reloads its configuration" systemctl reload pathd
	check "pathd-volumes.service starts when the required map is available" eval 'ctl require add "$map" && systemctl start pathd-volumes'
	systemctl stop pathd-volumes
	check_no_permission_errors
	check "the service stops" systemctl stop pathd
	check_engine_user
}

# Installs the drop-in that pathd(8) shows below "systemctl edit UNIT".
drop_in() { # UNIT-OF-THE-MANUAL UNIT [SED-SCRIPT]
	mkdir -p "/etc/systemd/system/$2.d"
	tr -d '\\' <"$PATHD_SOURCE/docs/man/pathd.8" | sed -n "/^# systemctl edit $1\$/,/^\.fi/p" |
		sed "1d; \$d; ${3:-}" >"/etc/systemd/system/$2.d/override.conf"
}
service() { # NAME COMMAND
	printf '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=%s\n' "$2" >"/etc/systemd/system/$1.service"
}
is() { [ "$(systemctl show -P ActiveState "$1")" = "$2" ]; } # UNIT STATE
volumes() {
	local started
	mkdir -p /srv/data
	mkfs.ext4 -qF "/dev/mapper/$map" && mount "/dev/mapper/$map" /srv/data && touch /srv/data/rows && umount /srv/data
	printf '[Mount]\nWhat=/dev/mapper/%s\nWhere=/srv/data\nOptions=_netdev\n' "$map" >/etc/systemd/system/srv-data.mount
	mkdir -p "/etc/systemd/system/dev-mapper-$map.device.d"
	printf '[Unit]\nJobRunningTimeoutSec=600\n' >"/etc/systemd/system/dev-mapper-$map.device.d/timeouts.conf"
	service database "/usr/bin/test -f /srv/data/rows"
	service vm "/usr/bin/test -b /dev/mapper/$map"
	drop_in postgresql@.service database.service
	drop_in vm.service vm.service "s/mpath0/$map/; s/120/600/; s/150/630/"
	drop_in pathd-volumes.service pathd-volumes.service 's/600/1/'
	systemctl daemon-reload
	check "volumes: a required map is detached" wait_until 60 ctl lun detach "$iqn" 0 || return
	check "pathd.service starts without the required map" systemctl restart pathd
	refused "a dependent service does not start without the required map" "dependency job" 1 systemctl start database
	check "the journal names the missing map" wait_until 60 eval \
		'journalctl -b -t pathctl -o cat --no-pager | grep -qw "$map"'
	drop_in pathd-volumes.service pathd-volumes.service
	systemctl daemon-reload
	systemctl stop srv-data.mount "dev-mapper-$map.device"
	systemctl start --no-block database vm
	check "with a longer timeout, the dependent services wait" wait_until 60 eval 'is pathd-volumes activating && is vm activating'
	check "the volume is attached" wait_until 60 ctl lun attach "$iqn" 0
	check "the database service starts once its file system is mounted" wait_until 120 is database active
	check "the VM service starts once its map exists" wait_until 120 is vm active
	started=$(systemctl show -P InvocationID database)
	check "pathd restarts while the dependent services run" systemctl restart pathd
	equals "the database service is not restarted with pathd" "$(systemctl show -P InvocationID database)" "$started"
	systemctl stop database vm srv-data.mount
}

systemctl start systemd-journald.socket systemd-journald.service
network 2
lio_disk one 32
lio_target "$iqn" 2 one
lio_chap 1 bob secret-of-ours
lio_chap 2 bob secret-of-ours
kernel_plane && engine_plane && {
	rm /etc/systemd/system/pathd.service.d/engine.conf
	systemctl daemon-reload
	check "after the engine: the service starts with the kernel data plane" systemctl start pathd
	check "the map has two paths after the switch back" wait_map 2 60
	equals "root owns the state directory again" "$(find /var/lib/pathd ! -user root)" ""
	check "a write to the map succeeds" writes
	volumes
}
journalctl -b --no-pager >/out/journal
[ -z "${scenario_failed:-}" ]
echo $? >/out/status
systemctl --no-block poweroff
