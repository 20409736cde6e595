#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs the kernel data plane with default settings and several LUNs under random lasting faults and
# ordinary work, in virtual time. The programs in random-faults/ select the topology and the events,
# send the I/O and check its log. PEER=debian runs the same seed under iscsid and multipathd.
# Usage: random-faults.sh SEED [ROUNDS] | CASE; see CASES in random-faults/plan.py
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/injection.sh"
# shellcheck source=tests/kernel/long/random-faults/administrator.sh
. "$kernel_lib/long/random-faults/administrator.sh"
helper() { python3 -BS "$kernel_lib/long/random-faults/$1.py" "${@:2}"; } # NAME ARGUMENT…
helper plan "$@" >"$work/plan.log" || exit
read -r topology paths has_plain_disk no_path_s <"$work/plan.log"
luns=(a1 a2 a3) plain_iqn=$iqn-plain a1_mib=16 tested_peer=$PEER

# ---- the array ----

scripted() { "$PATHD_SOURCE/tests/targets/scripted/scripted-target" --send "$work/scripted" "$@" >&2; }
present_lun() { # K LUN DISK
	lio_lun "$@"
	[ "$topology" != alua ] || [ "$3" = b4 ] || echo "g$(($1 % 2))" >"$(lio_tpg "$1")/lun/lun_$2/alua_tg_pt_gp"
}
map_lun() { # LUN DISK
	local k
	case $served_by in
	lio) for k in $(seq "$lio_tpgs"); do present_lun "$k" "$1" "$2"; done ;;
	tgt) tgt_lun 1 $(($1 + 1)) "/tmp/$2.img" "$2" ;;
	scripted) scripted add "$1" "$2" $((16 << 20)) ;;
	esac
}
unmap_lun() { # LUN
	local k
	case $served_by in
	lio) for k in $(seq "$lio_tpgs"); do lio_no_lun "$k" "$1"; done ;;
	tgt) tgt --op delete --mode logicalunit --tid 1 --lun $(($1 + 1)) ;;
	scripted) scripted remove "$1" ;;
	esac
}
grow_lun() {
	a1_mib=$((a1_mib + 8))
	if [ "$served_by" = lio ]; then lio_resize a1 $a1_mib; else scripted size 0 $((a1_mib << 20)); fi
}
alua() { # STATE STATE: of the controllers with the even and the odd paths
	local disk
	for disk in "${luns[@]}"; do
		echo "$1" >"$(echo "$lio"/core/*_0/"$disk")/alua/g0/alua_access_state"
		echo "$2" >"$(echo "$lio"/core/*_0/"$disk")/alua/g1/alua_access_state"
	done
}
# Like inject, with these additional kinds:
#   large-to   frames above 1400 bytes to the target are dropped
#   no-lun     the portal group does not present the first LUN
#   busy       the gateway responds to all reads and writes with BUSY
#   window     the gateway keeps its command window closed
#   admin-*    see random-faults/administrator.sh
set_fault() { # KIND on|off K
	case $1-$2-$served_by in
	admin-*) set_admin_fault "$@" ;;
	large-to-*) drop_packets "$2" "$3" INPUT -m length --length 1401:65535 ;;
	no-lun-on-*) lio_no_lun "$3" 0 ;;
	no-lun-off-*) present_lun "$3" 0 a1 ;;
	busy-on-*) scripted portal "10.0.$3.2" io_result '"08"' ;;
	busy-off-*) scripted portal "10.0.$3.2" io_result null ;;
	window-on-*) scripted portal "10.0.$3.2" window 0 ;;
	window-off-*) scripted portal "10.0.$3.2" window 8 ;;
	target-down-off-tgt) start_tgt && { [ "$has_plain_disk" = no ] || add_plain_target; } ;;
	*) inject "$@" ;;
	esac
}

start_lio_array() {
	local k lun
	served_by=lio
	lio_disk a1 16 loop && lio_disk a2 16 && lio_block_disk a3 /dev/mapper/backing && lio_disk b4 16
	echo 16 >"$lio/core/fileio_0/a2/attrib/optimal_sectors" # its disks start with requests of 8 KiB
	if [ "$topology" = shared ]; then
		lio_target "$iqn" 1 "${luns[@]}"
		for k in $(seq 2 "$paths"); do lio_portal 1 "10.0.$k.2"; done
	else
		lio_target "$iqn" "$paths" "${luns[@]}"
	fi
	[ "$topology" = alua ] || return 0
	for lun in "${!luns[@]}"; do lio_port_groups "${luns[lun]}" "$lun"; done
	alua 0 1
}
start_tgt() {
	served_by=tgt
	truncate -s 16M /tmp/{a1,a2,b4}.img
	ln -sf /dev/mapper/backing /tmp/a3.img
	start_tgtd && tgt_target 1 "$iqn" && map_lun 0 a1 && map_lun 1 a2 && map_lun 2 a3 && tgt_open 1
}
start_gateways() { # the first one is optimized
	served_by=scripted
	spawn scripted.log nsenter --net=/run/netns/tgt "$PATHD_SOURCE/tests/targets/scripted/scripted-target" \
		--control "$work/scripted" --port 10.0.1.2:3260 --port 10.0.2.2:3260 --name "$iqn" --tag-per-portal \
		--lun 0=a1,16777216 --lun 1=a2,16777216 --lun 2=a3,16777216 \
		--set window=8 --set tpgs=1 --set 'alua={"1": 0, "2": 1}'
	wait_until 10 test -S "$work/scripted"
}
add_plain_target() {
	local lio_iqn lio_tpgs
	if [ "$served_by" = lio ]; then
		lio_disk c5 16 && lio_target "$plain_iqn" 1 c5
	else
		truncate -s 16M /tmp/c5.img
		tgt_target 2 "$plain_iqn" && tgt_lun 2 1 /tmp/c5.img c5 && tgt_open 2
	fi
}

# ---- the host ----

is_pathd() { [ "$PEER" = pathd ]; }
multipath_conf() { # SECONDS-OF-RETRIES: multipathd uses all paths and queues, like pathd
	printf '%s\n' 'defaults {' 'find_multipaths yes' '}' \
		'overrides {' 'path_grouping_policy group_by_prio' 'failback immediate' "no_path_retry $(($1 / 5))" '}'
}
start_daemons() {
	pathd_wrapper=(python3 -BS "$kernel_lib/fd-store.py" "$work/descriptors") # as systemd does
	if ! is_pathd; then
		start_iscsid && start_multipathd - < <(multipath_conf "$no_path_s")
	elif grep -q ' migrate$' "$work/plan.log"; then
		. "$kernel_lib/services.sh"
		PEER=debian
		start_originals < <(multipath_conf $((no_path_s - 15))) # iscsid takes 15 s to fail a path
	else
		[ "$has_plain_disk" = no ] || printf '[claim]\nfind-multipaths = yes\n' >"$work/pathd.conf"
		[ "$no_path_s" = 86400 ] || printf '[map]\nno-path-timeout = %ds\n' "$no_path_s" >>"$work/pathd.conf"
		start_pathd
		supervisor=$pathd_pid
	fi
}
migrate() {
	PEER=$tested_peer
	is_pathd || return 0
	expect "the import succeeds" ctl import || exit
	supervisor=$(<"$work/service.pid")
}
log_in_plain() {
	if is_pathd; then
		ctl login "$plain_iqn" --portal 10.0.1.2:3260 --no-discovery
	else
		log_in_node "$plain_iqn" 10.0.1.2
	fi
}
find_plain_disk() { plain=$(readlink -e /dev/disk/by-path/*"$plain_iqn"-lun-[01]); }
rescan() { if is_pathd; then ctl rescan --all; else iscsiadm -m session --rescan; fi >&2 & }
trigger_udev() { udevadm trigger --subsystem-match=block; }
raise_request_size() { echo 64 | tee /sys/block/{sd,dm-}*/queue/max_sectors_kb >&2; }
is_replaced() { ! kill -0 "$1" 2>/dev/null && ctl status; } # PID
is_window_closed() { [[ $(grep 'set_fault window' "$work/faults.log" | tail -n 1) == *' on '* ]]; }
pause_daemon() { ! is_pathd || kill -STOP "$(pgrep -P "$supervisor")"; } # until `restart crash`
restart() { # crash|clean
	local daemon since=$SECONDS
	if ! is_pathd; then
		# multipathd cannot exit while its path check waits for the window, which only a later
		# event of the plan opens.
		! is_window_closed || return 0
		kill_daemons
		restart_daemons
		return
	fi
	daemon=$(pgrep -P "$supervisor")
	if [ "$1" = clean ]; then kill -HUP "$supervisor"; else kill -KILL "$daemon"; fi
	expect "pathd restarts" wait_until 60 is_replaced "$daemon"
	at_most "round $round, $at s: the restart is quick (s)" $((SECONDS - since)) 5
}

# ---- the checks that the plan calls; those of the status apply only to pathd ----

list_maps() { dmsetup ls --target multipath | cut -f1; }
has_maps() { [ "$(list_maps | wc -l)" = "$1" ]; } # N
has_all_paths() {
	for map in "${names[@]}"; do has_active "$map" "$paths" || return; done
}
find_maps() { mapfile -t names < <(list_maps) && [ ${#names[@]} = ${#luns[@]} ] && has_all_paths; }
has_grown() { dmsetup table --target multipath | grep -q " 0 $((a1_mib * 2048)) multipath"; }
# The status and the kernel cannot be read at the same instant, and a path may be changing.
status_matches_kernel() {
	local try
	for try in 1 2 3 4 5 6; do
		helper status "$scenario_build/tools/pathctl" && return
		nap 2
	done
	return 1
}
expect() { ! is_pathd || check "round $round, $at s: $1" "${@:2}"; } # NAME COMMAND…
expect_status() { expect "the status matches the kernel" status_matches_kernel; }
expect_degraded() { expect "the status is not ok" json_matches 0 '.state != "ok"' ctl status; }
expect_all_paths() { expect "the slow LUN has lost no path" has_all_paths; }
expect_no_drop() { expect "no session was dropped" json_matches 0 'all(.sessions[]; .drops == 0)' ctl session list; }
expect_maps() { expect "there are $1 maps" has_maps "$1"; } # N
expect_no_marginal_path() { expect "no path is marginal" json_matches 0 'all(.paths[]; .state != "marginal")' ctl path list; }
# Prints the CPU time of the running pathd and its predecessors, in units of 10 ms.
daemon_ticks() {
	local stat own
	[ -n "${supervisor:-}" ] || { echo 0 && return; }
	read -ra stat <"/proc/$supervisor/stat"
	read -ra own <"/proc/$(pgrep -P "$supervisor")/stat"
	echo $((stat[15] + stat[16] + own[13] + own[14]))
}
begin_round() { round=$1 round_at=$at round_uevents=$(</sys/kernel/uevent_seqnum) round_ticks=$(daemon_ticks); } # NUMBER NAME
# A path that drops large frames loses its connection about every 3 s, and the kernel then sends two uevents for each map.
uevents_of_reconnects() {
	awk -v maps=${#luns[@]} '$2 == "begin_round" { seconds = 0 }
		$2 == "set_fault" && $3 ~ /^(mtu|large-to)$/ { seconds += $4 == "on" ? -$1 : $1 }
		END { print int(seconds / 3) * 2 * maps }' "$work/faults.log"
}
# The limits are about five times the largest usual figures.
expect_little_work() {
	local uevents=$(($(</sys/kernel/uevent_seqnum) - round_uevents)) ticks=$(($(daemon_ticks) - round_ticks))
	echo "# usage of round $round: $((at - round_at)) s, $uevents uevents, $((ticks * 10)) ms of CPU time"
	at_most "round $round: the number of uevents is limited" $uevents $((400 + $(uevents_of_reconnects)))
	at_most "round $round: pathd's CPU time is limited (ms)" $((ticks * 10)) $((5000 + 10 * (at - round_at)))
}
end_round() {
	! is_pathd || expect_little_work
	has_all_paths || echo "$EPOCHREALTIME unrecovered" >>"$work/faults.log"
	expect "all paths have recovered" has_all_paths
	expect "the status is ok" wait_until 1 ctl status --check || ctl status >&2
	expect "the map has the size of its LUN" has_grown
	expect_maps ${#luns[@]}
}

# ---- the run ----

network "$paths"
start_udev
create_backing 16
case $topology in
tgt) start_tgt ;;
gateways) start_gateways ;;
*) start_lio_array ;;
esac
start_daemons
check "seed $1 ($topology, $paths paths): login succeeds" log_in "$paths" || exit
check "all maps have all paths" wait_until 10 find_maps || exit
devices=("${names[@]/#//dev/mapper/}")
select_map
if [ "$has_plain_disk" = yes ]; then
	add_plain_target
	check "the login for the plain disk succeeds" log_in_plain || exit
	check "the plain disk appears" wait_until 10 find_plain_disk || exit
	devices+=("$plain")
fi
nap 30
touch "$work/faults.log"
helper load "$work/faults.log" "$work/stop" "${devices[@]}" >"$work/requests.log" &
began=$SECONDS
while read -r -u 3 at event; do
	[ $((began + at)) -le $SECONDS ] || nap $((began + at - SECONDS))
	echo "$EPOCHREALTIME $event" >>"$work/faults.log"
	$event
done 3< <(sed 1d "$work/plan.log")
touch "$work/stop"
# The process itself cannot exit while a request hangs.
check "the load runs to its end" wait_until 30 test ! -e "$work/stop"
! is_pathd || ctl history --json >"$work/incidents.log"
! is_pathd || ctl history >&2
helper rules "$work" >"$work/rules.log"
check "the log of the requests is checked" test $? = 0
cat "$work/rules.log"
! grep -q '^not ok' "$work/rules.log" || scenario_failed=yes
