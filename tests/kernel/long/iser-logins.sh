#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# pathd logs in over iSER, with default settings and two LUNs. Needs KERNEL=qemu. Usage: iser-logins.sh PART…
# The parts are the functions test_PART. iser.sh tests the iSER sessions that stay with iscsid.
# Known limits of iSER that a user cannot act on:
# - If the target or the RDMA device closes a connection, its requests in flight wait for 6 s, even after the drain.
# - A dead network looks like a slow target, so the last path of a map fails only after command-timeout.
# - A login waits at least 35 s for the target, because each abandoned login blocks a portal of LIO for 15 s.
# - Without CHAP, tgt does not close the failed session when pathd or iscsid logs in again.
# - If pathd is killed while it connects, the kernel keeps that RDMA endpoint until a reboot.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/rdma.sh"
. "$kernel_lib/reservations.sh"
needs rdma fio jq
traffic_iops=4 # soft-RoCE needs much of the CPU

adapters() { ctl session list --json | jq -r '[.sessions | sort_by(.portal)[].adapter] | join(" ")'; }
drivers() { cat /sys/class/iscsi_host/*/device/scsi_host/*/proc_name | sort | xargs; }
has_drivers() { [ "$(drivers)" = "$*" ]; } 2>/dev/null # DRIVER…
has_endpoints() { local all=(/sys/class/iscsi_endpoint/*); [ -e "${all[0]}" ] && [ ${#all[@]} = "$1" ]; } # COUNT
pause_with_endpoints() { kill -STOP "$pathd_pid"; nap 0.2; has_endpoints "$1" || { kill -CONT "$pathd_pid"; return 1; }; } # COUNT
tcp_connects() { awk '/^Tcp: [0-9]/ { print $6 }' /proc/net/snmp; }
portals_are_verified() { json_matches 0 '[.sessions[].portal_set] | unique | length == 1' ctl session list; }
recovers() { check "$1: both paths work" wait_until 15 find_map_of "${volume:-a1}" 2 || exit; } # STEP
connect() { # [LOGIN-OPTION…]
	check "discovery and login succeed" eval 'ctl portal add 10.0.1.2 --adapter iser && ctl login "$iqn" '"$*" || exit
	recovers login
	check "the portals are found to share their sessions" wait_until 10 portals_are_verified
	settle
}
disconnect() {
	settle
	check "the logout succeeds" ctl logout "$iqn" --persistent
	check "no kernel session remains" wait_until 5 has_drivers
	equals "no endpoint remains" "$(ls /sys/class/iscsi_endpoint)" ""
}

declare_login() { # ADAPTER
	printf '[login %s]\nportal = 10.0.2.2\nadapter = %s\n' "$iqn" "$1" >"$work/pathd.conf"
	ctl reload
}

# This part must be the last one in its guest.
test_logins() {
	local tcp
	tcp=$(tcp_connects)
	start_pathd
	check "a discovery succeeds" ctl portal add 10.0.1.2 --adapter iser || exit
	equals "adapter list shows iser" "$(ctl adapter list --names | xargs)" "sw0 iser"
	refused "an interface is refused" "cannot be bound" 1 ctl login "$iqn" --from i1
	refused "a digest is refused" "no digests" 1 ctl login "$iqn" --data-digest crc32c
	lio_set 1 np/10.0.2.2:3260/iser 0
	refused "a portal without iSER gets no TCP session" "cannot connect.*over iSER.*offers iSER" 1 ctl login "$iqn" --portal 10.0.2.2
	lio_set 1 np/10.0.2.2:3260/iser 1
	lio_chap 1 alice secret-123456 array secret-654321
	refused "a login without a secret is refused" "CHAP" 1 ctl login "$iqn"
	refused "a wrong secret is refused" authentication 1 ctl login "$iqn" --user alice --secret-file - <<<wrong-1234567
	check "the failed logins leave no kernel session" wait_until 5 has_drivers
	(umask 077; echo secret-123456 >"$work/secret"; echo secret-654321 >"$work/target-secret")
	chap=(--user alice --secret-file "$work/secret" --target-secret-file "$work/target-secret")
	connect --persistent "${chap[@]}"
	equals "the logins inherit the adapter" "$(adapters)" "iser iser"
	equals "map show names the adapter" "$(ctl map show "$map" | grep -c '(iser)')" 2
	equals "nothing has used TCP" "$(tcp_connects)" "$tcp"
	equals "doctor does not ask for iscsid" "$(ctl doctor --all | grep -c 'cannot reconnect')" 0
	refused "a session keeps its adapter" "log out" 1 ctl login "$iqn" --adapter sw0

	check "the discovery portal changes to TCP" ctl portal add 10.0.1.2 --adapter sw0
	check "one portal is logged out" ctl logout "$iqn" --portal 10.0.2.2 --persistent
	check "that portal logs in over TCP" ctl login "$iqn" --portal 10.0.2.2 --persistent "${chap[@]}"
	recovers "a map with both adapters"
	settle && ctl logout "$iqn" >&2 && end_pathd && rm /run/pathd/run-state && start_pathd
	recovers "persistent logins"
	equals "the persistent logins keep their adapters" "$(adapters)" "iser sw0"
	check "the kernel uses both drivers" wait_until 5 has_drivers iscsi_iser iscsi_tcp
	check "the map can be written" write 8
	disconnect
	lio_set 1 attrib/authentication 0

	check "a declared login succeeds" declare_login sw0
	refused "a reload cannot change the adapter of a session" "uses the adapter sw0" 1 declare_login iser
	check_json "the status reports the other adapter" 0 '[.problems[].kind] == ["login"]' ctl status
	check "the advised commands succeed" eval 'settle && ctl logout "$iqn" --portal 10.0.2.2 && ctl reload'
	equals "the declared login has changed its adapter" "$(adapters)" iser
	check "the status is ok with that adapter" wait_until 10 ctl status --check
	settle && : >"$work/pathd.conf" && ctl reload >&2

	fault black on 1
	ctl login "$iqn" --portal 10.0.1.2 --adapter iser --persistent &>/dev/null
	check "a login is retried" wait_until 15 pause_with_endpoints 1
	kill_pathd
	start_pathd
	end_pathd
	expected_failure "a crash during a connect leaks its endpoint" "^found '(ep-)?[0-9]+'" \
		equals "no endpoint survives a crash" "$(ls /sys/class/iscsi_endpoint)" ""
}

# LIO warns if pathd disconnects before the adapter has acknowledged the Logout Response. That is a race.
test_logouts() {
	start_pathd
	check "a discovery succeeds" ctl portal add 10.0.1.2 --adapter iser || exit
	for round in {1..4}; do
		check "round $round: eight sessions log in" ctl login "$iqn" --sessions 4 --scan manual || exit
		disconnect
	done
}

kill_between_logins() { # test_logins covers a crash during a connect
	wait_until 15 pause_with_endpoints 2
	kill_pathd
}
transfers() { # BLOCK-SIZE
	head -c 3M /dev/urandom >/tmp/data &&
		dd if=/tmp/data "of=/dev/mapper/$map" "bs=$1" oflag=direct status=none &&
		dd "if=/dev/mapper/$map" "bs=$1" count=3M iflag=direct,count_bytes status=none | cmp - /tmp/data
}
test_failover() {
	local began disks log
	start_pathd
	connect --persistent
	disks=$(disks_of 1; disks_of 2)
	check "writes beyond the immediate data are verified" transfers 12k
	check "large writes are verified" transfers 3M
	start_traffic 900 || exit
	began=$(uptime_ms)
	fault black on 1
	check "dropped packets: new I/O leaves the path" wait_until 5 has_active "$map" 1
	log=$(<"$work/pathd.log") # pathctl and jq can take seconds to start
	echo "# new I/O has moved after at most $(($(uptime_ms) - began)) ms"
	equals "dropped packets: that precedes the failure of the session" "$(grep -c 'up -> reconnecting' <<<"${log##*is ready}")" 0
	check "dropped packets: the requests in flight complete" wait_for_outstanding_io
	echo "# the requests in flight have completed after at most $(($(uptime_ms) - began)) ms"
	check_json "dropped packets: the status names the portal" 0 'any(.problems[]; .object == "10.0.1.2:3260")' ctl status
	end_pathd && start_pathd
	fault black off 1
	recovers "a restart in the outage"

	kill_between_logins
	check "crash: I/O continues without the daemon" io_completes
	start_pathd
	recovers crash
	check_json "crash: the sessions are adopted without a login" 0 '[.sessions[].logins] == [0, 0]' ctl session list
	fault black-from on 2
	check "lost responses: an adopted path fails" wait_until 5 has_active "$map" 1
	check "lost responses: the requests in flight complete" wait_for_outstanding_io
	fault black-from off 2
	recovers "lost responses"

	fault disabled on 1
	check "restart of the target: both paths fail" wait_until 5 has_active "$map" 0
	nap 8
	fault disabled off 1
	recovers "restart of the target"
	equals "every write drain was confirmed" "$(drain_timeouts)" 0

	kill_between_logins
	fault black on 1
	check "without the daemon, the kernel fails over" wait_until 15 has_active "$map" 1
	fault black off 1
	start_pathd
	recovers "an outage without the daemon"
	stop_traffic "no I/O error, and all data is verified"
	equals "the disks are the same" "$(disks_of 1; disks_of 2)" "$disks"
	check "the status is ok" wait_until 20 ctl status --check
	disconnect
}

# This part must be the last one in its guest, because soft-RoCE may not recover.
test_carrier() {
	start_pathd
	connect
	start_traffic 900 || exit
	ip link set t1 down
	check "carrier loss: new I/O leaves the path" wait_until 5 has_active "$map" 1
	check "carrier loss: the requests in flight complete" wait_for_outstanding_io
	check_json "carrier loss: the status names the interface" 0 \
		'any(.problems[]; .object == "i1" and .cause == "no-carrier")' ctl status
	equals "carrier loss: the write drain was confirmed" "$(drain_timeouts)" 0
	stop_traffic "carrier loss: no I/O error, and all data is verified"
	disconnect
}

# ---- late writes ----

has_write() { local writes; read -r _ writes <"/sys/block/$1/inflight"; ((writes > 0)); } # DISK
# Sets $writer, and the path $busy and the $session of the write. Little time remains once the write has started.
start_write() {
	local disk paths
	paths=$(ctl path list --json | jq -r '.paths[] | "\(.device) \(.portal | split(".")[2]) \(.session)"')
	dd if=/dev/zero "of=/dev/mapper/$map" bs=4k count=1 oflag=direct status=none &
	writer=$!
	wait_until 5 has_write "$backing" || return
	while read -r disk busy session; do
		! has_write "$disk" || return 0
	done <<<"$paths"
	return 1
}
expect_no_overlap() { # STEP
	local most=0 now
	for _ in {1..600}; do
		kill -0 "$writer" 2>/dev/null || break
		read -r _ now <"/sys/block/$backing/inflight"
		most=$((now > most ? now : most))
		nap 0.2
	done
	check "$1: the write succeeds" wait "$writer"
	equals "$1: the write is resent only after the original has finished" "$most $(drain_timeouts)" "1 0"
}
add_slow_lun() { # LUN NAME DELAY-MS [VENDOR]: sets $backing
	local loop
	load_modules loop dm-mod dm-delay
	truncate -s 16M "/tmp/$2.img"
	loop=$(losetup --find --show "/tmp/$2.img")
	dmsetup create "$2-delay" --table "0 32768 delay $loop 0 0 $loop 0 $3"
	dmsetup create "$2" --table "0 32768 linear /dev/mapper/$2-delay 0" # dm-delay does not count a write while it waits
	backing=$(basename "$(readlink -e "/dev/mapper/$2")")
	lio_block_disk "$2" "/dev/mapper/$2"
	if [ $# = 4 ]; then
		echo -n "$4" >"$lio/core/iblock_0/$2/wwn/vendor_id"
		echo 0x123456 >"$lio/core/iblock_0/$2/wwn/company_id"
	fi
	lio_lun 1 "$1" "$2"
}
test_late_writes() {
	local volume=c3
	add_slow_lun 2 c3 13000
	start_pathd
	connect
	check "dropped packets: a write is in flight" start_write || exit
	fault black on "$busy"
	expect_no_overlap "dropped packets"
	fault black off "$busy"
	recovers "dropped packets"
	check "closed connection: a write is in flight" start_write || exit
	ctl session drop "$session" >&2
	expect_no_overlap "closed connection, beyond recovery_tmo"
	recovers "closed connection"

	volume=d4
	add_slow_lun 3 d4 9000 OTHER
	ctl rescan --all >&2
	recovers "unknown array"
	check "unknown array: a write is in flight" start_write || exit
	ctl session drop "$session" >&2
	expect_no_overlap "unknown array, with a barrier over TCP"
	recovers "unknown array"
	iptables-legacy -A INPUT -p tcp --dport 3260 -j REJECT --reject-with tcp-reset
	check "unknown array without TCP: a write is in flight" start_write || exit
	ctl session drop "$session" >&2
	check "unknown array without TCP: the write succeeds" wait "$writer"
	equals "unknown array without TCP: the login does not confirm the drain" "$(drain_timeouts)" 1
	iptables-legacy -D INPUT -p tcp --dport 3260 -j REJECT --reject-with tcp-reset
	recovers "unknown array without TCP"
	disconnect
	lio_no_lun 1 2 && lio_no_lun 1 3
}

test_fencing() {
	start_a
	connect --persistent
	start_node b 2
	on b attach --portal 10.0.2.2
	join_disk a1 a b
	check "both nodes are registered" wait_until 20 eval 'has_registrations a 2 a1 && has_registrations b 1 a1'
	ctl session drop 1 >&2
	check "the session fails" wait_until 5 has_active "$map" 1
	recovers "a new login"
	check "writes succeed before the fence" write 8
	exits "node b fences node a" 0 on b pr fence a
	fatal_on_success refused "a write fails" "error|exchange" 1 write
	check "node a reports the fence" wait_until 10 is_state fenced
	end_pathd && start_pathd
	check "node a is still fenced after a restart" wait_until 20 is_state fenced
	equals "node a has no key" "$(registrations a a1)" 0
	exits "pr unfence succeeds" 0 pr unfence "$map" --without-reboot
	check "writes succeed again" wait_until 10 write 8
	settle
	check "node a leaves, so that later parts have no cluster disk" pr leave --all
	check "node b leaves" on b pr leave --all
	end_node b
	disconnect
}

test_import() {
	rm -rf /run/pathd /var/lib/pathd # the map names of earlier parts
	map=$(lio_wwid a1)
	. "$kernel_lib/services.sh"
	start_originals <<<$'defaults {\nfind_multipaths yes\n}'
	sed -i 's/^node.startup = .*/node.startup = automatic/' /etc/iscsi/iscsid.conf
	check "iscsid logs in" log_in_iser && check "multipathd creates a map" wait_until 20 has_active "$map" 2 || exit
	settle
	start_traffic 900 || exit
	check "the import succeeds" ctl import || exit
	check_json "pathd has adopted the sessions" 0 \
		'[.sessions[] | [.transport, .adapter, .persistent]] == [range(2) | ["iscsi", "iser", true]]' ctl session list
	fault black on 1
	check "the path fails" wait_until 5 has_active "$map" 1 || exit
	check "the requests in flight complete" wait_for_outstanding_io
	fault black off 1
	check "pathd logs in again" wait_until 15 has_active "$map" 2
	check "the import can be reverted" ctl import --revert
	equals "iscsid has iSER sessions again" "$(iscsiadm -m session | cut -d: -f1 | xargs)" "iser iser"
	stop_traffic "no I/O error, and all data is verified"
	check "a second import succeeds" ctl import || exit

	check "pathd-compat is installed" install_compat || exit
	settle
	check "iscsiadm logs out, and deletes the records" eval 'iscsiadm -m node -I iser --logout && iscsiadm -m node -o delete'
	check "iscsiadm discovers and logs in" log_in_iser
	recovers iscsiadm
	equals "iscsiadm lists the transport" "$(iscsiadm -m session | cut -d: -f1 | xargs)" "iser iser"
	check "the kernel uses iSER" wait_until 5 has_drivers iscsi_iser iscsi_iser
	settle
	check "iscsiadm logs out again" iscsiadm -m node -I iser --logout
	check "a TCP record of a target that an iSER portal has discovered logs in" eval \
		'ctl portal add 10.0.1.2 --adapter iser && iscsiadm -m node -T "$iqn" -p 10.0.1.2 -I default -o new &&
		iscsiadm -m node -T "$iqn" -p 10.0.1.2 -I default --login'
	equals "that login uses TCP" "$(adapters)" sw0
	systemctl stop multipathd.service pathd.service
}

rdma_network 2
lio_disk a1 64 && lio_disk b2 16
serve_iser a1 && lio_lun 1 1 b2
start_udev
for part; do
	"test_${part//-/_}"
	[ -z "${pathd_pid:-}" ] || end_pathd
done
equals "the kernel logs no warning" "$(dmesg | grep -E 'WARNING:|BUG:|Oops')" ""
