#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Applications on two nodes reserve a LUN with SCSI-2 commands. The LUN must have one owner, and the owner
# must keep all its paths.
. "$(dirname "$0")/lib.sh" "$1"
needs jq qemu-io

# Each node has its own directory. `on b COMMAND…` runs a command against the daemon of node b.
on() {
	local pathd_run=$work/$1/run work=$work/$1
	shift
	"$@"
}
start_node() { # NAME ID
	mkdir -p "$work/$1"
	cat >"$work/$1/pathd.conf" <<-CONF
	[initiator]
	name = iqn.2026-01.org.example:$1
	[reservation]
	cluster-id = aabbccccbbaa
	node-id = $2
	check-interval = 1s
	[map]
	reservation = scsi2
	marginal-failures = 0
	CONF
	on "$1" start_pathd
	eval "pid_$1=\$pathd_pid"
}
end_node() { # NAME
	local pid="pid_$1"
	end_spawned "${!pid}" TERM
}
scsi() { ctl scsi "$map" "$@"; }
keys() { ctl pr keys "$map" --json | jq -r '[.reservations[0].keys[] | "\(.key) \(.registrations)"] | join(" ")'; }
has_keys() { [ "$(keys)" = "$*" ]; }
io() { timeout 30 qemu-io -f raw -c "$1" "$(uri "$map")"; }
exits() { # NAME STATUS COMMAND…
	local name=$1 wanted=$2 status
	shift 2
	"$@" >"$work/exits.out" 2>&1
	status=$?
	[ $status = "$wanted" ] && ok "$name" || not_ok "$name" "exit status $status instead of $wanted: $(head -c 300 "$work/exits.out")"
}
cannot_write() { fatal_on_success refused "$1" "not permitted|ermission|failed" 1 on "$2" io "write -P 255 1M 4k"; } # NAME NODE
set_path() { # PATH down|pass USABLE-PATHS
	proxy "$1" "$2" >/dev/null
	check "$1 $2: node a has $3 usable paths" on a wait_until 5 has_usable "$map" "$3"
}
read_10=28000000000000000100

start_tgtd 2 || exit 1
truncate -s 64M "$work/disk"
tgt_target 1 "$iqn"
tgt_lun 1 1 "$work/disk"
start_node a 1
start_proxy "${tgt_ports[@]}" || exit 1
check "node a logs in" on a attach "${proxy_ports[@]}"
start_node b 2
check "node b logs in" on b attach "${tgt_ports[@]}"
map=$(on a maps | head -1)

# ---- one owner ----

equals "scsi capacity prints the size" "$(on a scsi capacity)" "131072 blocks of 512 bytes"
check "no key is registered initially" on a has_keys
check "an unreserved LUN is writable" on a io "write -P 17 1M 4k"
exits "RESERVE succeeds on a" 0 on a scsi reserve
check "reserved by a: its key is registered on both paths" on a wait_until 5 has_keys aabbccccbbaa0001 2
check "reserved by a: a can write" on a io "write -P 34 1M 4k"
exits "reserved by a: RESERVE on b returns RESERVATION CONFLICT" 8 on b scsi reserve
exits "reserved by a: READ on b returns RESERVATION CONFLICT" 8 on b scsi cdb $read_10
refused "reserved by a: a read of the map on b fails" "not permitted|ermission|failed" 1 on b io "read 1M 4k"
exits "reserved by a: TEST UNIT READY succeeds on b" 0 on b scsi ready
exits "reserved by a: INQUIRY succeeds on b" 0 on b scsi inquiry
exits "reserved by a: RELEASE on b succeeds without effect" 0 on b scsi release
refused "a third-party RESERVE is rejected" "[Ii]nvalid field|24" 1 on b scsi cdb 161000000000
check "reserved by a: a can still read its data" on a io "read -P 34 1M 4k"
exits "RELEASE succeeds on a" 0 on a scsi release
check "RELEASE removes the key" on b wait_until 5 has_keys
exits "RESERVE succeeds on b after the release" 0 on b scsi reserve
check "reserved by b: b can write" on b io "write -P 51 1M 4k"
exits "reserved by b: RESERVE on a returns RESERVATION CONFLICT" 8 on a scsi reserve

# ---- a reset releases the reservation ----

exits "a reset succeeds on a" 0 on a scsi reset
check "after the reset: no key remains" on a wait_until 5 has_keys
exits "after the reset: RESERVE succeeds on a" 0 on a scsi reserve
check "after the reset: a can write" on a io "write -P 68 1M 4k"
fatal_on_success refused "after the reset: b cannot write" "not permitted|ermission|failed" 1 on b io "write -P 85 1M 4k"
exits "after the reset: RESERVE on b returns RESERVATION CONFLICT" 8 on b scsi reserve
check "after the reset: the data written by a is intact" on a io "read -P 68 1M 4k"
exits "after the reset: RELEASE succeeds on a" 0 on a scsi release
exits "after the reset: b can reserve the LUN again" 0 on b scsi reserve
check "after the reset: b can write again" on b io "write -P 85 1M 4k"
exits "after the reset: RELEASE succeeds on b" 0 on b scsi release
check "no key remains after the last RELEASE" on a wait_until 5 has_keys

# ---- races and path failures ----

for round in 1 2 3 4 5; do
	on a scsi reserve 2>/dev/null & racer=$!
	on b scsi reserve 2>/dev/null
	status_b=$?
	wait $racer
	case "$? $status_b" in
	"0 8") owner=a other=b key=aabbccccbbaa0001 ;;
	"8 0") owner=b other=a key=aabbccccbbaa0002 ;;
	*) not_ok "race $round: exactly one node reserves" "b has the exit status $status_b"; break ;;
	esac
	check "race $round: only the owner has a key" on $owner has_keys $key 2
	check "race $round: the owner writes" on $owner io "write 1M 4k"
	fatal_on_success refused "race $round: the other node cannot write" "not permitted|ermission|failed" 1 on $other io "write 1M 4k"
	check "race $round: the owner releases" on $owner scsi release
done
check "a reserves before its paths fail" on a scsi reserve
for session in 1 2; do
	on a ctl session drop $session >&2
	check "the owner writes after a reconnect of session $session" on a io "write -P 102 1M 4k"
done
exits "after the reconnects: RESERVE on b returns RESERVATION CONFLICT" 8 on b scsi reserve
cannot_write "after the reconnects: b cannot write" b
check "after the reconnects: the owner releases" on a scsi release
check "after the reconnects: b reserves" on b scsi reserve
check "after the reconnects: b releases" on b scsi release

# ---- a path stays down; in one of the two rounds, it holds the reservation ----

for path in p0 p1; do
	check "$path: a reserves" on a scsi reserve
	set_path $path down 1
	check "$path down: the owner writes" on a io "write -P 119 1M 4k"
	cannot_write "$path down: b cannot write" b
	exits "$path down: RESERVE on b returns RESERVATION CONFLICT" 8 on b scsi reserve
	set_path $path pass 2
	check "$path back: the owner reads its data" on a io "read -P 119 1M 4k"
	check "$path back: the owner releases" on a scsi release

	for end in "a scsi release" "a scsi reset" "b scsi reset"; do
		check "$path, $end: a reserves" on a scsi reserve
		set_path $path down 1
		check "$path down: $end succeeds" on $end
		check "$path down, $end: b reserves" on b scsi reserve
		check "$path down, $end: b writes" on b io "write -P 136 1M 4k"
		set_path $path pass 2
		cannot_write "$path back, $end: a cannot write" a
		check "$path back, $end: b releases" on b scsi release
	done
done

# ---- cluster disks ----

on a ctl node set --nodes 1=a >&2
refused "a SCSI-2 map cannot be joined" "scsi2" 7 on a ctl pr join "$map"
sed -i 's/= scsi2/= auto/' "$work/a/pathd.conf"
on a ctl reload >&2
check "without that option, it can" on a ctl pr join "$map" --force
before=$(on a keys)
refused "RESERVE on a cluster disk is refused" "is a cluster disk" 1 on a scsi reserve --force
equals "the keys are unchanged" "$(on a keys)" "$before"
end_node a
end_node b
