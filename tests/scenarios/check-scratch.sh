#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests `pathctl check target --scratch-lun`. Usage: check-scratch.sh PART BUILD
#   profiles  it finds the defects of each profile of the scripted target, and no others
#   safety    it modifies nothing else, and cleans up after failures and signals
#   names     it follows the map across targets, but never to another volume
#   targets   its results for istgt, and for tgt with a slow disk
set -u
. "$(dirname "$0")/lib.sh" "$2"
. "$(dirname "$0")/scripted.bash"
. "$(dirname "$0")/../lib/compatibility.sh"
needs tgtd istgt qemu-io jq python3

initiator=iqn.2026-12.org.pathd:trial
write_ms=400 # much longer than a reconnect, and shorter than the minimum wait of an unverified target
mkdir "$work/tmp"
start_pathd

new_array() { # OPTION...
	[ -z "${scripted_pid:-}" ] || end_spawned "$scripted_pid"
	: >"$work/scripted.log"
	scripted_portals=2 start_scripted --lun 0=scratch,2097152 --lun 1=other,2097152 --set note=true "$@" || exit 1
	trial=(env --default-signal "TMPDIR=$work/tmp" "$scenario_build/tools/pathctl" check target
		--portal "127.0.0.1:${scripted_ports[0]}" --scratch-lun 0 --report "$work/report.txt")
}
run_trial() { rm -f "$work/report.txt" && "${trial[@]}" | tee "$work/output" >>"$work/check-target.log"; }
findings() { jq -r '[.checks[] | select(.verdict != "ok") | "\(.name) \(.result)"] | join(", ")' "$work/report.txt"; }
has_keys() { [[ $(scripted keys 0) == *"nodes=$1 at "* ]]; } # NODE,...
is_restored() {
	local block
	scripted keys 0 | grep 'type=0 nodes= at ' && scripted unfinished 0 | grep ' 0 at ' || return
	for block in 0 4095; do
		scripted byte 0 $block | grep ' 00 at ' || return
	done
	[ -z "$(ls -A "$work/tmp")" ] && [ "$(pgrep -x pathd)" = "$pathd_pid" ]
}
check_traces() { # NAME
	intact equals "$1: no write to another LUN, no reset and no switch" "$(grep -cE '^(write 1|task [567]|switch) ' "$work/scripted.log")" 0
	check "$1: no key, data, file or daemon remains" is_restored
}

test_profile() { # PROFILE FINDINGS FENCE [OPTION...]
	new_array --profile "$1" --set write_ms=$write_ms "${@:4}"
	run_trial
	equals "$1: the findings" "$(findings)" "$2"
	equals "$1: the fence of a node with another name" "$(result_of fencing) $(member_of fencing initiator_names)" "$3 2"
	check_traces "$1"
}

test_profiles() {
	test_profile scst "identity not-unique" "ok: preempt-and-abort"
	test_profile spdk "identity not-unique, reservations inherits-keys, registration per-login, fencing no-join, write-drain failed" \
		"problem: no-join"
	scripted unset write_ms >&2
	run_trial
	equals "spdk: fast writes do not hide the known defect" "$(result_of write-drain)" "warning: inconclusive"
	test_profile strict "" "ok: preempt-and-abort" --set 'product=~A[1]/"B" ;*'
	check "a pass is called evidence" grep -E 'passed [3-5] trials.*evidence, not proof' "$work/output"
	check "module: login" attach "${scripted_ports[0]}"
	equals "module: without it, the minimum wait applies" "$(map_field "$map" write_drain)" minimum_wait
	mkdir "$work/devices.d" && grep -A2 '^\[device' "$work/output" >"$work/devices.d/array.conf" && ctl reload >&2
	equals "module: it enables the fast resend" "$(map_field "$map" write_drain)" verified
	sed -i 's/^revision = /&9/' "$work/devices.d/array.conf" && ctl reload >&2
	equals "module: it applies only to its revision" "$(map_field "$map" write_drain)" minimum_wait
	check "module: logout" ctl logout "$attach_target"

	new_array --set write_ms=$write_ms
	run_trial
	equals "an unknown target that ignores the barrier fails, and gets no module" \
		"$(result_of write-drain) $(member_of write-drain device_module)" "problem: failed null"
	scripted unset write_ms >&2
	run_trial
	equals "with fast writes, the same target does not pass" \
		"$(result_of write-drain) $(member_of write-drain device_module)" "skipped: inconclusive null"
}

interrupt() { # SIGNAL CONDITION...
	"${trial[@]}" >>"$work/check-target.log" &
	check "SIG$1: the check has modified the LUN" wait_until 10 "${@:2}"
	kill -"$1" $!
	wait $!
	equals "SIG$1: the signal takes effect" "$(kill -l $?)" "$1"
	check_traces "SIG$1"
}

test_unsuitable_luns() {
	new_array --profile strict --set "lun_of={\"$initiator\": 1}"
	check "host: login" attach "${scripted_ports[0]}"
	map=$(ctl path list --json | jq -r 'first(.paths[] | select(.lun == 0)).map')
	check_target "$attach_target" --scratch-lun 0 >/dev/null
	equals "another volume under the same LUN number is refused" "$(result_of scratch-lun)" "problem: no-access"
	scripted unset lun_of >&2
	qemu-io -f raw -c 'write -P 0x5a 2044k 4k' "$(uri "$map")" >&2
	run_trial
	equals "a LUN with data after its first MiB is refused" "$(result_of scratch-lun)" "problem: not-scratch"
	qemu-io -f raw -c 'write -P 0 2044k 4k' "$(uri "$map")" >&2
	PATHD_SOCKET=$work/run/pathd.sock "$scenario_build/tools/pathd-mpathpersist" --out --register --param-sark=7 "$map" >&2
	run_trial
	equals "a LUN with a key is refused" "$(result_of scratch-lun)" "problem: not-scratch"
	check "that key remains" has_keys 7,7
	intact equals "only the host has written" "$(grep -c '^write ' "$work/scripted.log")" 2
	check "host: logout" ctl logout "$attach_target"
	scripted remove 0 >&2
	refused "a missing LUN does not get the 30 s of an attach" "does not present LUN 0" 1 timeout 25 "${trial[@]}"
}

test_safety() {
	test_unsuitable_luns

	new_array --profile strict --set unenforced=true --set "lun_of={\"${initiator}2\": 1}"
	scripted identity 1 scratch >&2
	run_trial
	equals "a target that does not enforce reservations is detected" "$(result_of fencing)" "problem: not-fenced"
	equals "a second name that reaches a clone is not used" "$(member_of fencing initiator_names)" 1
	intact check "the clone is unchanged" eval 'scripted byte 1 0 | grep " 00 at " && scripted keys 1 | grep "nodes= at "'
	check_traces "failed fence"

	new_array --set ignore_reservations=true
	run_trial
	equals "a target that ignores registrations is detected" "$(results_of registration fencing)" "problem: no-join,problem: no-join"

	new_array --profile strict --set 'pages={"83": "0103000830000000000003e8"}'
	run_trial
	equals "with a weak identifier, only the accepted path is tested" "$(findings)" \
		"identity weak, failover single-path, write-drain inconclusive"

	new_array --profile strict --set write_ms=$write_ms
	interrupt INT target_log_has 2 '^reserve-out .*0002 through' # node 2 has registered
	new_array --set reinstatement=wait --set write_ms=$write_ms
	interrupt TERM target_log_has 9 '^write 0 [0-9]+ 512 '
}

tested_portals() { jq -r '[.sessions[].portal | sub(".*:"; "")] | join(" ")' "$work/report.txt"; }
has_written_through() { grep -qE "^write .* through $1 " "$work/scripted.log"; } # PORT

test_names() {
	new_array --profile strict --set name_per_portal=true --set 'controllers=[1,2]'
	run_trial
	equals "a LUN number alone selects none of several targets" "$(findings)" "discovery not-selected"
	trial+=("$attach_target-1")
	run_trial
	equals "a target for each port: both ports are tested" "$(tested_portals) $(results_of failover fencing)" \
		"${scripted_ports[1]} ${scripted_ports[0]} ok: passed,ok: preempt-and-abort"
	equals "equal tags of two targets are separate portal groups" "$(result_of portal-groups)" "note: separate"
	check_traces "a target for each port"

	: >"$work/scripted.log"
	scripted portal "${scripted_ports[0]}" identity other-volume >&2
	run_trial
	equals "another volume on the other port is not tested" "$(tested_portals) $(result_of failover)" \
		"${scripted_ports[1]} skipped: single-path"
	check "the named target is written" has_written_through "${scripted_ports[1]}"
	intact check "the other volume is not written" eval "! has_written_through ${scripted_ports[0]}"
	scripted portal "${scripted_ports[0]}" login status 0x0202 >&2
	check_target "$attach_target-1" --portal "127.0.0.1:${scripted_ports[1]}" >/dev/null
	equals "a failed login on another port is a warning" "$(result_of connection)" "warning: incomplete"

	new_array --profile strict --name "$attach_target-a" --name "$attach_target-b"
	check_target "$attach_target-a" --portal "127.0.0.1:${scripted_ports[0]}" >/dev/null
	equals "a target for each volume: only the named target gets logins" \
		"$(result_of connection) $(member_of connection text | grep -o 'has . sessions')" "ok: connected has 2 sessions"

	# Only same-array combines these identifiers. The second target presents the volume as LUN 1.
	new_array --profile strict --set name_per_portal=true --set 'controllers=[1,2]' --set identifiers=scst
	end_pathd
	start_pathd - <<<$'[claim]\n'"same-array = $attach_target-*"$'\n[session]\nscan = manual'
	scripted portal "${scripted_ports[1]}" lun_numbers '{"0": 1, "1": 0}' >&2
	ctl portal add "127.0.0.1:${scripted_ports[0]}" >&2
	for i in 0 1; do
		ctl login "$attach_target-$i" >&2 && ctl lun attach "$attach_target-$i" $i >&2 || exit 1
	done
	check_target "$attach_target-0" --scratch-lun 0 >/dev/null
	equals "the host's map is tested with the LUN number of each target" \
		"$(jq -c '[.paths[].lun]' "$work/report.txt") $(result_of failover)" "[0,1] ok: passed"
	intact equals "the other volume is not written under either number" \
		"$(grep -cE "^write (1 .* through ${scripted_ports[0]}|0 .* through ${scripted_ports[1]}) " "$work/scripted.log")" 0
	check "the host's map: no key, data, file or daemon remains" is_restored
}

test_targets() {
	truncate -s 64M "$work/tgt.img" "$work/istgt.img"
	SLOW_DISK_LARGE_MS=$write_ms LD_PRELOAD=$scenario_build/tests/targets/slow-disk.so start_tgtd 1 && tgt_closed 1 "$iqn" &&
		tgt_lun 1 1 "$work/tgt.img" && tgt --op bind --mode target --tid 1 --initiator-name $initiator || exit 1
	check_target --portal "127.0.0.1:${tgt_ports[0]}" --sessions 2 --scratch-lun 1 >/dev/null
	equals "tgt: two sessions of one portal are tested" "$(result_of failover)" "ok: passed"
	equals "tgt: one initiator name is enough for a fence" "$(result_of fencing) $(member_of fencing initiator_names)" "ok: preempt 1"
	equals "tgt: the barrier waits for a slow disk" "$(result_of write-drain)" "ok: passed"
	intact check "tgt: the test data is removed" cmp -n $((64 << 20)) "$work/tgt.img" /dev/zero

	istgt_portals=2 start_istgt "$work/istgt.img" || exit 1
	attach_target=$istgt_iqn
	check "istgt: login" attach "${istgt_ports[@]}" || exit 1
	check_target "$istgt_iqn" --scratch-lun 0 >/dev/null
	check "istgt: the results equal the documentation" matches_table istgt
	check "istgt: the refused join names the target" grep "target confuses the keys" "$work/report.txt"
	equals "istgt: the host's sessions were not disconnected" "$(ctl session list --json | jq -c '[.sessions[].logins]')" "[1,1]"
	intact check "istgt: the test data is removed" cmp -n $((64 << 20)) "$work/istgt.img" /dev/zero
}

"test_$1"
