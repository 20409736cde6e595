#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# One table of SCSI faults, with the same expectations for both data planes. Two gateways present two LUNs.
# The faults affect LUN 1 on gateway 1, whose path is the active one. Each row gets a new daemon with default timers.
# Usage: scsi-faults.sh kernel|engine [--deep|--plain|--cable] [ROW…]; see ../variants.sh
kernel_virtual_time=yes
export PATHD_VIRTUAL_SECONDS=21600
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/variants.sh" "$@"
needs jq qemu-io
checks_timeout_factor=1
gateways=(1 2)
! is_variant cable || gateways+=(3)
window=32
! is_variant deep || window=64 # otherwise the other requests wait behind the deep queue, and really stall
scripted=$PATHD_SOURCE/tests/targets/scripted/scripted-target

gateway() { # "K…" COMMAND…; Perl starts much faster than `scripted-target --send`
	perl -e '($work, $gateways) = splice @ARGV, 0, 2;
		for $k (split " ", $gateways) { for (@ARGV) {
			socket(S, 1, 1, 0) && connect(S, pack "S Z108", 1, "$work/gateway$k") or die $!;
			syswrite S, "$_\n";
			<S> =~ /^ok/ or die "$_ failed";
			close S;
		} }' "$work" "$@" || exit
}
set_alua() { gateway "$1" "set alua {\"$1\": $2}" "set tpgs 1"; } # K STATE: a gateway reports only its own group

# ---- the faults ----

fault_none() { :; }
fault_late() { gateway 1 "fault 1 00 1 hang"; }
fault_hung() { gateway 1 "fault 1 "{00,28,2a,88,8a}" -1 hang"; }
fault_busy() { gateway 1 "fault 1 "{28,2a,88,8a}" -1 08"; }
fault_not_ready() { gateway 1 "fault 1 "{00,28,2a,88,8a}" -1 02 02 04 00"; }
fault_no_backend() { gateway 1 "fault 1 "{28,88}" -1 02 02 08 00"; }
fault_bad_block_0() { gateway "1 2" "fault 1 "{28,88}" -1 02 02 08 00 0 0"; }
fault_window() { gateway 1 "set window 0"; }
fault_unavailable() { set_alua 1 3; }
fault_read_error() { gateway "1 2" "fault 1 "{28,88}" -1 02 03 11 00 64 8191"; }
fault_full() { gateway "1 2" "fault 1 "{2a,8a}" -1 02 07 27 07"; }
fault_write_error() { gateway "1 2" "fault 1 "{2a,8a}" -1 02 03 0c 00"; }
fault_write_not_ready() { gateway "1 2" "fault 1 "{2a,8a}" -1 02 02 08 00"; }
end_fault() {
	gateway "1 2" "heal 1" "set window $window"
	! has alua || set_alua 1 0
}

# ---- the situations ----
#   idle, reads, writes   the load: a new request every second, even if earlier ones are outstanding
#   marginal, standby     the state of the other path; standby needs alua
#   alua                  each gateway is a target port group
#   adopted               pathd has restarted without the sessions' sockets; there are nine LUNs
#   unused                the load uses the other path
#   lio                   the vendor is LIO, so path checks include a read while there is a load
#   check-reads           verify-with = read
#   deadline              no-path-timeout is 30 s
# The deep queue is additional to the load, and has the same direction. If LUN 1 is idle, it uses LUN 0.

more_luns=()
for lun in {2..8}; do more_luns+=("add $lun unit-$lun 1048576"); done

has() { [[ ,$situation, == *,$1,* ]]; } # SITUATION
path_field() { # K EXPRESSION
	ctl path list --json | jq -r ".paths[] | select(.portal == \"10.0.$1.2:3260\" and .lun == 1) | $2"
}
make_marginal() {
	for _ in {1..10}; do
		fault carrier on 2 && nap 2
		fault carrier off 2 && nap 6
		[ "$(path_field 2 .state)" != marginal ] || return 0
	done
	return 1
}
start_load() { # read|write
	printf "aio_$1 %dk 4k\nsleep 1000\n" {64..4088..8} >"$work/load"
	qemu-io -t none -i native -f raw "$device" <"$work/load" >"$work/load.log" 2>&1 &
	load_pid=$!
}
start_loads() {
	local other
	if has reads; then
		start_load read && start_deep_queue "$name" "$volume" read
	elif has writes; then
		start_load write && start_deep_queue "$name" "$volume" write
	elif is_variant deep; then
		other=$(ctl path list --json | jq -r 'first(.paths[] | select(.lun == 0)).map')
		start_deep_queue "$name" "$(map_device "$other")" mixed
	fi
	nap 5
}
start_host() {
	local vendor=EXAMPLE k
	! has lio || vendor=LIO-ORG
	gateway "${gateways[*]}" "vendor 1 $vendor" "unset tpgs" "unset alua"
	! has adopted || gateway "${gateways[*]}" "${more_luns[@]}"
	! has alua || for k in "${gateways[@]}"; do set_alua "$k" $((k > 1)); done
	{
		printf '[map]\npolicy = failover\n'
		! has deadline || echo "no-path-timeout = 30s"
		! has check-reads || echo "verify-with = read"
		plain_conf
	} >"$work/pathd.conf"
	start_pathd
}
set_up_disk() {
	start_host
	log_in 1 --persistent || return
	nap 15
	map=$(path_field 1 .device)
	volume=/dev/$map device=/dev/$map
	[ -z "$(path_field 1 .map)" ]
}
set_up_map() {
	local path
	start_host
	log_in ${#gateways[@]} --persistent || return
	! has adopted || { nap 20; end_pathd; start_pathd; }
	nap 15
	pull_cable
	read -r map path <<<"$(path_field 2 '"\(.map) \(.name)"')"
	volume=$(map_device "$map")
	device=$(qemu_device "$volume")
	ctl path fail "$path" && ctl path reinstate "$path" || return
	! has unused || ctl policy set "$map" failover --preferred "$path" || return
	! has marginal || make_marginal || return
	! has standby || set_alua 2 2
}
uses_expected_gateway() {
	if has unused; then [ "$(path_field 2 .in_use)" = true ]; else [ "$(path_field 1 .in_use)" = true ]; fi
}
begin_row() { # NAME FAULT SITUATION
	name=$1 situation=$3 load_pid=''
	select_row "$name" || return
	if is_variant plain; then
		check "$name: the LUN is a plain disk" set_up_disk || exit
		start_loads
	else
		check "$name: the LUN has a map" set_up_map || exit
		start_loads
		check "$name: the map uses the expected gateway" uses_expected_gateway || exit
	fi
	began_us=${EPOCHREALTIME/./}
	: >"$work/errors"
	"fault_$2"
}
end_row() { # CAUSE
	ctl status >&2
	end_fault
	ended_us=${EPOCHREALTIME/./}
	check "$name: everything recovers" recovers
	end_deep_queue "$name" "$(! has deadline || echo may-fail)"
	check_incidents "$@"
	check_cable "$name"
	[ -z "$load_pid" ] || { kill "$load_pid" && wait "$load_pid"; }
	plug_cable
	ctl logout --all --force >&2 && end_pathd && dmsetup remove_all && rm -r "$pathd_state" || exit
	! has adopted || gateway "${gateways[*]}" "remove "{2..8}
}

# ---- the checks ----

# Prints the causes in the status, except those that follow from the situation.
causes() {
	ctl status --json | jq -r '[.problems[] | '"$not_cable"' | .cause // .event] - ["path-marginal", "carrier-flapping"] |
		unique | .[0] //= "none" | join(",")'
}
verdict() { echo "$(path_field 1 '"\(.state) (\(.reason))"') $(causes)"; }
recovers() {
	for _ in {1..12}; do
		nap 10
		case $(verdict) in
		"up () none" | "up () lun-medium-error") return 0 ;; # that alert outlasts the errors
		esac
	done
	verdict
	return 1
}
has_logged_in() { json_matches 0 'any(.sessions[]; .portal == "10.0.1.2:3260" and .state == "up")' ctl session list; }
drops() { ctl session list --json | jq '.sessions[] | select(.portal == "10.0.1.2:3260").drops'; }
# The session is really down while pathd replaces its connection, and either query of verdict() can meet that moment.
verdict_after_login() {
	local before found
	before=$(drops) found=$(verdict)
	if [[ $found == "down (connection lost) "* ]] || [ "$(drops)" != "$before" ]; then
		wait_until 10 has_logged_in >&2
		found=$(verdict)
	fi
	echo "$found"
}
remains() { # VERDICT [INTERVAL [QUERY]]: for longer than two command timeouts
	local found seconds interval=${2:-13}
	for ((seconds = 0; seconds < 65; seconds += interval)); do
		nap "$interval"
		found=$("${3:-verdict}")
		[ "$found" = "$1" ] || { echo "\"$1\" became \"$found\""; return 1; }
	done
}
# The problems that have begun with the fault are in one incident, and one of them has CAUSE; or there are "none".
check_incidents() { # CAUSE
	nap 30
	ctl history >&2
	ctl history --json | jq --argjson began "$began_us" --arg cause "$1" '[.incidents[] | '"$not_cable"' |
		[(.problems // [.])[] | select(.start_us >= $began - 1e6 and (.transient | not)) | .cause // .event // "unknown"] as $causes |
		select($causes != []) | .name = if $causes | index($cause) then $cause else $causes[0] end]' >"$work/incidents.json"
	equals "$name: the history has the cause" "$(jq -r 'map(.name) | .[0] //= "none" | join(",")' \
		"$work/incidents.json")" "$1"
	# A medium error is reported for a day.
	equals "$name: each incident ends within 95 s after the fault" "$(jq -c --argjson ended "$ended_us" \
		'map(select(.name != "lun-medium-error" and (.end_us // infinite) > $ended + 95e6))' "$work/incidents.json")" "[]"
	[ -s "$work/errors" ] || return 0
	equals "$name: no incident denies the errors" "$(jq -c 'map(select(.errors == 0))' "$work/incidents.json")" "[]"
	equals "$name: each I/O error lies within an incident of its volume" "$(jq -c --arg map "$map" \
		'map(select(any(.volumes[]; .name == $map))) as $all | $errors |
		map(select(. as $at | any($all[]; .start_us - 3e6 <= $at and $at <= (.end_us // infinite) + 3e6) | not))' \
		"$work/incidents.json" --slurpfile errors "$work/errors")" "[]"
}
completed() { grep -c 'bytes at offset' "$work/load.log"; }

pass_time() { # SECONDS: requests complete at the end of this time
	local before
	nap $(($1 - 3))
	has idle || before=$(completed)
	nap 3
	has idle || at_least "$name: requests complete after $1 s" $(($(completed) - before)) 1
}

# The path has STATE, and the status has CAUSE, SECONDS after the fault began.
path_row() { # NAME FAULT SITUATION STATE SECONDS CAUSE
	local found
	begin_row "$@" || return 0
	pass_time "$5"
	found=$(verdict)
	equals "$name: the state and the cause after $5 s" "${found/ (*)/}" "$4 $6"
	if [ "$4" = up ]; then
		equals "$name: the path has never failed" "$(path_field 1 .failures)" 0
		is_variant plain || equals "$name: no stall is reported" "$(map_field "$map" stats.stalls)" 0
	else
		check "$name: the state, its reason and the cause remain" remains "$found"
		! has adopted || equals "$name: no connection was dropped" "$(ctl session list --json |
			jq '[.sessions[] | select(.portal != "10.0.3.2:3260").drops] | add')" 0
	fi
	has idle || equals "$name: no request fails" "$(grep -c failed "$work/load.log")" 0
	end_row "$6"
}

# The fault affects the whole session, which pathd keeps dropping and logging in again.
session_row() { # NAME FAULT SITUATION SECONDS CAUSE
	begin_row "$@" || return 0
	pass_time "$4"
	nap 60
	equals "$name: the path is out of use" "$(path_field 1 .rank)" none
	check "$name: the state, its reason and the cause remain" remains "$(verdict_after_login)" 2 verdict_after_login
	equals "$name: no request fails" "$(grep -c failed "$work/load.log")" 0
	end_row "$5"
}

fails_between() { # read|write MIN-SECONDS MAX-SECONDS
	local seconds status at_us
	: >"$work/result"
	{ qemu-io -t none -f raw -c "$1 32k 4k" "$device"; echo "$? ${EPOCHREALTIME/./}" >"$work/result"; } &
	for ((seconds = 0; seconds < $3; seconds++)); do
		[ ! -s "$work/result" ] || break
		nap 1
	done
	echo "waited for $seconds s"
	read -r status at_us <"$work/result" && [ "$status" = 1 ] && echo "$at_us" >>"$work/errors" && [ "$seconds" -ge "$2" ]
}

keeps_start() { # read|write
	local request
	qemu-io -t none -f raw -c "$1 32k 4k" "$device" &
	request=$!
	for _ in {1..8}; do
		nap 3
		ctl status --json | jq '.problems[] | select(.cause == "path-failed" or .cause == "path-marginal") | .since_us'
	done | sort -u | tee "$work/starts"
	wait "$request"
	[ "$(wc -l <"$work/starts")" = 1 ]
}

# A request that no path can complete fails in the given time. So does the next one: queueing has resumed.
request_row() { # NAME FAULT SITUATION read|write MIN-SECONDS MAX-SECONDS [CAUSE]
	begin_row "$@" || return 0
	check "$name: a $4 fails after $5 to $6 s" fails_between "${@:4:3}" && {
		nap 10
		check "$name: so does the next one" fails_between "${@:4:3}"
	}
	nap 5
	if [ $# = 7 ]; then
		equals "$name: the path has never failed" "$(path_field 1 .failures)" 0
		check "$name: the status reports $7" grep "$7" <<<"$(causes)"
	fi
	check_json "$name: the status reports the errors" 0 'any(.problems[]; .io == "fails")' ctl status
	[ $# = 7 ] || check "$name: the problem keeps its start time during the retries" keeps_start "$4"
	end_fault
	check "$name: a $4 succeeds after the fault" wait_until 20 qemu-io -t none -f raw -c "$4 32k 4k" "$device"
	end_row "${7:-path-failed}"
}

# A plain disk has no other path, so its requests wait or fail. One problem reports that for as long as it lasts.
disk_row() { # NAME FAULT SITUATION SECONDS CAUSE stalled|fails
	begin_row "$@" || return 0
	nap "$4"
	for _ in 1 2; do
		equals "$name: the status reports the disk" "$(ctl status --json |
			jq -r '[.problems[] | "\(.disks | join(" ")) \(.cause // .event) \(.io)"] | join(", ")')" "$map $5 $6"
		nap 10
	done
	equals "$name: the effect on the requests" "$(grep -q failed "$work/load.log" && echo fails || echo stalled)" "$6"
	end_row "$5"
}

# ---- the table ----

network ${#gateways[@]}
load_modules sd_mod dm-mod
for k in "${gateways[@]}"; do
	spawn "gateway$k.log" nsenter --net=/run/netns/tgt "$scripted" --name "$iqn" --control "$work/gateway$k" \
		--port "10.0.$k.2:3260" --tag "$k" --set "window=$window" "${deep_script[@]}" \
		--lun 0=unit-0,8388608 --lun 1=unit-1,8388608
	check "gateway $k starts" wait_until 60 test -S "$work/gateway$k" || exit
done

if is_variant plain; then
	path_row late-idle          late            idle   up 150 none
	path_row late               late            reads  up 150 none
	disk_row hung               hung            reads  10 io-stalled stalled
	disk_row busy               busy            reads  10 io-stalled stalled
	disk_row no-backend         no_backend      reads  10 io-failed  fails
	disk_row write-not-ready    write_not_ready writes 10 io-failed  fails
	request_row read-error      read_error      idle   read  0 5 lun-medium-error
	request_row full            full            idle   write 0 5 lun-out-of-space
	check_selected_rows
	exit
fi

path_row standby            none        writes,alua,standby up     100 none
path_row late-idle          late        idle                up     150 none
path_row late               late        reads               up     150 none
path_row late-standby       late        reads,alua,standby  up     150 none
# The next check begins within 30 s, and times out after 30 s. Each of its two repetitions first waits as long for the
# kernel's abort, in steps of 1 s.
path_row hung-idle          hung        idle                failed 190 path-failed
path_row hung               hung        reads               failed  15 path-failed
path_row hung-marginal      hung        reads,marginal      failed  15 path-failed
path_row busy               busy        reads               failed  15 path-failed
path_row busy-marginal      busy        reads,marginal      failed  15 path-failed
path_row busy-adopted       busy        reads,adopted       failed  15 path-failed
path_row not-ready-idle     not_ready   idle                failed  40 path-failed
path_row not-ready          not_ready   writes              failed  15 path-failed
path_row no-backend-idle    no_backend  idle,check-reads    failed 100 path-failed
path_row no-backend-unused  no_backend  reads,unused,lio    failed 100 path-failed
path_row no-backend         no_backend  reads               failed  15 path-failed
path_row bad-block-0        bad_block_0 idle,check-reads    up     150 none
path_row local-port-groups  unavailable idle,alua           failed  40 port-group-unavailable

# The first 32 commands still fit into the window.
session_row window          window      reads                       47 path-failed

request_row read-error      read_error      idle           read   0   5 lun-medium-error
request_row full            full            idle           write  0   5 lun-out-of-space
# The kernel blames a write error on the path, and does not pass on its sense data.
request_row write-error     write_error     reads,deadline write  0 120 $([ "$plane" = kernel ] || echo lun-medium-error)
request_row write-not-ready write_not_ready reads,deadline write 25 120

check_selected_rows
