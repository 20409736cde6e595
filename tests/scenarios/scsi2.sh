#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Applications on two nodes reserve a LUN with SCSI-2 commands. The LUN must have one owner, and the owner
# must keep all its paths.
. "$(dirname "$0")/lib.sh" "$1"
needs jq qemu-io

# Each node has its own directory. `on b COMMAND…` runs a command against the daemon of node b.
on() {
	local work=$work/$1 pathd_run=$work/$1/run
	shift
	"$@"
}
start_node() { # NAME ID
	mkdir -p "$work/$1"
	cat >"$work/$1/pathd.conf" <<-CONF
	[initiator]
	name = iqn.2026-01.org.example:$1
	[reservation]
	use = yes
	cluster-id = aabbccccbbaa
	node-id = $2
	check-interval = 1000
	[map]
	reservation = scsi2
	CONF
	on "$1" start_pathd
	eval "pid_$1=\$pathd_pid"
}
end_node() { # NAME
	local pid="pid_$1"
	end_spawned "${!pid}" TERM
}
scsi() { ctl scsi "$map" "$@"; }
keys() { ctl pr status "$map" --json | jq -r '[.reservations[0].keys[] | "\(.key) \(.registrations)"] | join(" ")'; }
has_keys() { [ "$(keys)" = "$*" ]; }
io() { timeout 30 qemu-io -f raw -c "$1" "$(uri "$map")"; }
exits() { # NAME STATUS COMMAND…
	local name=$1 wanted=$2 status
	shift 2
	"$@" >"$work/exits.out" 2>&1
	status=$?
	[ $status = "$wanted" ] && ok "$name" || not_ok "$name" "exit status $status instead of $wanted: $(head -c 300 "$work/exits.out")"
}
read_10=28000000000000000100

start_tgtd 2 || exit 1
truncate -s 64M "$work/disk"
tgt_target 1 "$iqn"
tgt_lun 1 1 "$work/disk"
start_node a 1
check "a attaches" on a attach "${tgt_ports[@]}"
start_node b 2
check "b attaches" on b attach "${tgt_ports[@]}"
map=$(on a maps | head -1)

# ---- one owner ----

equals "its size is told" "$(on a scsi capacity)" "131072 blocks of 512 bytes"
check "nobody has a key" on a has_keys
check "a unit without an owner is everybody's" on a io "write -P 17 1M 4k"
exits "57: RESERVE on a" 0 on a scsi reserve
check "57: a has its key on both paths" on a wait_until 5 has_keys aabbccccbbaa0001 2
check "57: it writes" on a io "write -P 34 1M 4k"
exits "57: RESERVE on b: conflict" 8 on b scsi reserve
exits "57: READ on b: conflict" 8 on b scsi cdb $read_10
refused "57: so do I/Os of b's map" "not permitted|ermission|failed" 1 on b io "read 1M 4k"
exits "57: TEST UNIT READY on b" 0 on b scsi ready
exits "57: INQUIRY on b" 0 on b scsi inquiry
exits "57: RELEASE on b does nothing" 0 on b scsi release
exits "57: PERSISTENT RESERVE OUT on b: conflict" 8 on b scsi --force cdb 5f060000000000001800
check "57: a goes on" on a io "read -P 34 1M 4k"
exits "57: RELEASE on a" 0 on a scsi release
check "57: no key is left" on b wait_until 5 has_keys
exits "57: then b can reserve it" 0 on b scsi reserve
check "57: b writes" on b io "write -P 51 1M 4k"
exits "57: and a cannot" 8 on a scsi reserve

# ---- a reset releases the reservation ----

exits "58: a reset on a" 0 on a scsi reset
check "58: no key is left" on a wait_until 5 has_keys
exits "58: a hears of it once" 1 on a scsi ready
exits "58: a can reserve it" 0 on a scsi reserve
check "58: a writes" on a io "write -P 68 1M 4k"
fatal_on_success refused "58: b does not" "not permitted|ermission|failed" 1 on b io "write -P 85 1M 4k"
exits "58: b hears of it" 1 on b scsi ready
exits "58: and finds it reserved" 8 on b scsi reserve
check "58: what a wrote is there" on a io "read -P 68 1M 4k"
exits "58: RELEASE on a" 0 on a scsi release
exits "58: b can have it back" 0 on b scsi reserve
check "58: b writes again" on b io "write -P 85 1M 4k"
exits "58: RELEASE on b" 0 on b scsi release
check "58: no keys left" on a wait_until 5 has_keys
end_node a
end_node b
