#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Issues stamped writes to a map whose target delays some of them. Meanwhile paths fail in every way or are
# logged out, and the daemon is killed, also during a write drain. No block may revert to an older stamp.
# The events are random. To run it for an hour, on LIO or tgt:
#   tests/kernel/boot --mem 1024 --limit 5000 tests/kernel/scenarios/slow-disk.sh 600 200 tgt [SEED]
. "$(dirname "$0")/../lib.sh" "$@"
needs qemu-nbd
cuts=${1:-6} kills=${2:-2} target=${3:-lio} seed=${4:-${PATHD_TEST_SEED:-1}}
echo "# $cuts path failures and $kills daemon kills on $target, seed $seed"
RANDOM=$seed

# ---- targets: paths 1 and 2 are one portal group ----

serve_tgt() {
	[ -e /tmp/disk.img ] || truncate -s 64M /tmp/disk.img
	LD_PRELOAD=$scenario_build/tests/targets/slow-disk.so start_tgtd && tgt_target 1 "$iqn" &&
		tgt --op update --mode target --tid 1 --name DataDigest --value CRC32C,None &&
		tgt_lun 1 1 /tmp/disk.img one && tgt_open 1
}
# Writes through the first portal group are delayed, so that writes through the second can overtake them.
serve_lio() {
	local disk k backstore_dir
	start_lio
	load_modules loop dm-mod dm-delay target_core_iblock
	truncate -s 64M /tmp/disk.img
	disk=$(losetup --find --show /tmp/disk.img)
	dmsetup create disk1 --table "0 131072 delay $disk 0 0 $disk 0 400" &&
		dmsetup create disk2 --table "0 131072 linear $disk 0" || return
	lio_target "$iqn" 2
	lio_no_portal 2 10.0.2.2
	lio_portal 1 10.0.2.2
	lio_portal 2 10.0.3.2
	for k in 1 2; do
		backstore_dir=$lio/core/iblock_$k/disk
		mkdir -p "$backstore_dir" "$(lio_tpg $k)/lun/lun_0"
		echo "udev_path=/dev/mapper/disk$k" >"$backstore_dir/control"
		echo 1 >"$backstore_dir/enable"
		echo serial-one >"$backstore_dir/wwn/vpd_unit_serial"
		ln -s "$backstore_dir" "$(lio_tpg $k)/lun/lun_0/disk"
	done
}

network 3
start_udev
check "the target starts" "serve_$target" || exit
start_pathd - <<-CONF
	[session]
	path-timeout = 1s
	logout-drain = 50ms
	[map]
	marginal-failures = 0
CONF
check "a persistent login succeeds" log_in 3 --persistent
check "a map with three paths is created" wait_map 3 60 || exit
check "no-path is set to queue" ctl map set "$map" --no-path queue

# ---- stamped writes ----

# stamps.py is shared with the engine scenario and needs NBD, so export the map with qemu-nbd.
begin_stamps() {
	local seed=$RANDOM # a background command would draw it in a reseeded subshell
	qemu-nbd --format raw --cache none --socket "$work/nbd.sock" "/dev/mapper/$map" 2>>"$work/nbd.log" &
	nbd_pid=$!
	: >"$work/stamps.out" # discard the output of the previous run
	"$PATHD_SOURCE/tests/scenarios/stamps.py" "$work/nbd.sock" 32 "$seed" \
		>"$work/stamps.out" 2>"$work/stamps.log" &
	stamps_pid=$!
	wait_until 60 grep -q begun "$work/stamps.out" || not_ok "the stamped writes start" "$(tail -1 "$work/stamps.log")"
}
end_stamps() { # NAME
	kill -TERM "$stamps_pid"
	wait "$stamps_pid"
	kill "$nbd_pid" 2>/dev/null
	wait "$nbd_pid" # on exit it removes the socket, whose name the next qemu-nbd reuses
	echo "# $(tail -1 "$work/stamps.out")"
	if grep -qE '^writes [1-9].* old 0 .*errors 0 ' "$work/stamps.out"; then
		ok "$1: no stale write overwrites newer data"
	else
		not_ok "$1: no stale write overwrites newer data" "$(tail -3 "$work/stamps.log" | tr '\n' ' ')"
		report_wrong_data "$work/stamps.log"
	fi
}

# ---- path failures ----

log() { echo "$(epoch_ms) $*" >>"$work/cuts.log"; }
nap_up_to() { # MS
	local ms=$((RANDOM % $1))
	printf -v ms '%d.%03d' $((ms / 1000)) $((ms % 1000))
	nap "$ms"
}
close_from_target() {
	local ids
	if [ "$target" = lio ]; then
		lio_set $((1 + $1 / 3)) enable 0
		lio_set $((1 + $1 / 3)) enable 1
		return
	fi
	mapfile -t ids < <(tgt --op show --mode conn --tid 1 | awk '/^Session/ { print $2 }')
	tgt --op delete --mode conn --tid 1 --sid "${ids[RANDOM % ${#ids[@]}]}" --cid 0
}
# Fails one, two or all paths for less than reinstate-timeout. After that timeout, stale writes may
# overwrite newer data.
cut() {
	local kinds=(reset refuse black black-to black-from carrier cable drop end)
	local kind=${kinds[RANDOM % ${#kinds[@]}]} which=$((1 + RANDOM % 7)) k paths=()
	for k in 1 2 3; do
		[ $((which >> (k - 1) & 1)) = 0 ] || paths+=($k)
	done
	log "$kind ${paths[*]}"
	for k in "${paths[@]}"; do
		case $kind in
		drop) ctl session drop "$k" ;;
		end) close_from_target "$k" ;;
		*) fault "$kind" on "$k" ;;
		esac
	done
	case $kind in
	drop | end | reset) return ;;
	black*) nap 1 ;;
	esac
	nap_up_to 1000
	for k in "${paths[@]}"; do
		fault "$kind" off "$k"
	done
} >>"$work/cuts.log" 2>&1
# tgtd sometimes crashes when connections close.
crashes=0
are_up() { # MIN
	if [ "$target" = tgt ] && ! kill -0 "$tgtd_pid"; then
		crashes=$((crashes + 1))
		serve_tgt
	fi
	has_active "$map" 3 || [ "$active" -ge "$1" ]
}
paths_recover() { # NAME [MIN]
	wait_until 40 are_up "${2:-3}" && [ ! -s "$work/stamps.log" ] && return
	not_ok "$1" "paths $(path_states "$map") $(head -3 "$work/stamps.log")"
	{
		ctl session list --json | jq -c '.sessions[]'
		ss -tan
		in_target ss -tan
	} >&2
	return 1
}

begin_stamps
for ((cut = 1; cut <= cuts; cut++)); do
	paths_recover "paths recover before failure $cut" $((RANDOM % 3 + 1)) || exit # other paths may still be recovering
	nap_up_to 400
	cut
done
paths_recover "paths recover after all failures" || exit
echo "# $(ctl session list --json | jq '[.sessions[].drops] | add') connections lost"
end_stamps "$cuts path failures"

begin_stamps
for ((kill = 1; kill <= kills; kill++)); do
	paths_recover "paths recover before daemon kill $kill" || exit
	nap_up_to 500
	[ $((RANDOM % 2)) = 0 ] || cut
	nap_up_to 500
	drain_timeouts >>"$work/drain-timeouts"
	log kill
	kill_pathd
	nap_up_to 300
	start_pathd
	log started
done
paths_recover "paths recover after all daemon kills" || exit
end_stamps "$kills daemon kills"

# ---- logouts of a path that has delayed writes ----

begin_stamps
for ((leave = 1; leave <= cuts; leave += 2)); do
	paths_recover "paths recover before logout $leave" || exit
	nap_up_to 500
	log logout
	check "logout $leave succeeds" ctl logout "$iqn" --portal 10.0.1.2
	nap 0.5
	check "login $leave succeeds" ctl login "$iqn" --portal 10.0.1.2 --persistent
done
paths_recover "paths recover after all logouts" || exit
end_stamps "logouts"

# During a long write drain, each path has a queue depth of 1.
queue_depth_is_restored() { ! grep -qx 1 /sys/block/sd*/device/queue_depth; }
check "the queue depth of all disks is restored" wait_until 10 queue_depth_is_restored
drain_timeouts >>"$work/drain-timeouts"
equals "no daemon reported a write-drain-timeout" "$(sort -u "$work/drain-timeouts")" 0
[ $crashes = 0 ] || echo "# tgtd crashed $crashes times"
