#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Guest side of tests/bench/reservations. Prints lines "sample NAME KEY=VALUE…".
# Usage: reservations.sh LUNS     the number of LIO LUNs; each has four paths and is reserved by another node
. "$PATHD_SOURCE/tests/kernel/lib.sh"
. "$kernel_lib/reservations.sh"
lun_count=$1 paths=$(($1 * 4))
key=aabbccccbbaa0001 fenced_key=aabbccccbbaa0002

has_maps() { # ACTIVE-PATHS: the total over all maps
	local state
	state=$(dmsetup status --target multipath) || return
	[ "$(grep -oE '[0-9]+:[0-9]+ A ' <<<"$state" | wc -l)" = "$1" ]
}
has_nodes() {
	local nodes=(/dev/mapper/mpath*)
	[ ${#nodes[@]} = "$lun_count" ]
}
is_fenced() { ! grep "$fenced_key" "$lio"/core/fileio_0/*/pr/res_pr_registered_i_pts; } # node b
all_registered() { # N: registrations with this node's key
	[ "$(cat "$lio"/core/fileio_0/*/pr/res_pr_registered_i_pts | grep -c "0x$key")" = "$1" ]
}

# ---- commands for pathd and the other initiators ----

has_engine_maps() { [ "$(on b ctl map list --json | jq '[.maps[] | select(.paths == 1)] | length')" = "$lun_count" ]; }
pr() { ctl pr "$@" --timeout 10min; }

start_local_node() {
	if [ "$PEER" = pathd ]; then
		start_a
	else
		start_iscsid
		start_multipathd - <<-CONF
		defaults {
			find_multipaths yes
			user_friendly_names yes
			reservation_key 0x$key
		}
		CONF
	fi
	log_in 4 >"$work/login.log" 2>&1
}
# Runs one command for each map, all in a single mpathpersist process.
mpathpersist_all() { # OPTION…
	local name
	for name in $(dmsetup ls --target multipath | cut -f1); do
		echo "--out $* /dev/mapper/$name"
	done >"$work/batch"
	mpathpersist --batch-file="$work/batch"
}
register() {
	if [ "$PEER" = pathd ]; then
		pr join $(maps)
	else
		mpathpersist_all --register --param-sark=$key
	fi
}
unregister() {
	if [ "$PEER" = pathd ]; then
		pr leave --all
	else
		mpathpersist_all --register --param-rk=$key --param-sark=0
	fi
}
fence() {
	if [ "$PEER" = pathd ]; then
		pr fence b
	else
		mpathpersist_all --preempt-abort --param-rk=$key --param-sark=$fenced_key --prout-type=5
	fi
}
timed() { # NAME COMMAND
	local from
	from=$(epoch_ms)
	"$2" >"$work/$1.log" 2>&1 || not_ok "$1" "$(grep -m1 -v '^$' "$work/$1.log")"
	echo "sample $1 ms=$(($(epoch_ms) - from))"
}

network 4
start_udev
disks=()
for k in $(seq -f %03g "$lun_count"); do # LIO derives the WWID from these digits
	lio_disk "disk$k" 4
	disks+=("disk$k")
done
lio_target "$iqn" 4 "${disks[@]}"
start_node b 2 'type = write-exclusive-registrants' 'check-interval = 1min'
PEER=pathd on b log_in 1 --portal 10.0.1.2 >/dev/null
check "the other node has all maps" wait_until 300 has_engine_maps || exit
check "the other node reserves all LUNs" on b pr unfence $(on b maps) || exit
start_local_node
check "all maps are discovered" wait_until 600 has_maps $paths || exit
settle 600 # udev runs programs for each disk

timed register register
check "registered on all paths" wait_until 60 all_registered $paths
check "all paths are active" wait_until 300 has_maps $paths
check "udev has created all device nodes" wait_until 300 has_nodes || exit
unregister >"$work/unregister.log" 2>&1
check "all registrations are removed" wait_until 60 all_registered 0

# ---- a path recovers while all LUNs are registered ----

fault refuse on 4
nap 8
fault refuse off 4
[ "$PEER" = pathd ] || nap 1
register >"$work/again.log" 2>&1
python3 "$PATHD_SOURCE/tests/bench/kernel/writes.py" 1000 10 2>"$work/writes.log" ||
	not_ok "writes" "$(tail -n 1 "$work/writes.log")"
check "all paths are active again" wait_until 300 has_maps $paths
# multipathd may have left the recovered path unregistered, and mpathpersist could fence through that path.
[ "$PEER" = pathd ] || mpathpersist_all --register-ignore --param-sark=$key >"$work/repair.log" 2>&1
check "registered on all paths again" wait_until 60 all_registered $paths

timed fence fence
check "the other node has no key" is_fenced

# ---- the actions of fence_pathd, also when a path has just become silent ----

monitor() { pr verify; }
unfence() { pr unfence --without-reboot; }
with_silent_path() { # NAME COMMAND
	fault black on 4
	timed "$1-silent" "$2"
	fault black off 4
	check "$1: the silent path returns" wait_until 300 has_maps $paths
}
readmit_b() { on b eval 'pr verify; unfence'; }
fence_a() { on b pr fence a && ! monitor; }
if [ "$PEER" = pathd ]; then
	check "the other node returns" readmit_b
	for run in timed with_silent_path; do
		$run monitor monitor
		check "the other node fences this one" fence_a
		$run unfence unfence
	done
	with_silent_path fence fence
	check "the other node has no key again" is_fenced
fi
end_node b
