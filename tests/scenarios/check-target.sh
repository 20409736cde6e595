#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests `pathctl check target`: its results for tgt, which the documentation lists, and its verdicts on faulty
# targets. check-scratch.sh has the longer tests of --scratch-lun.
set -u
. "$(dirname "$0")/lib.sh" "$1"
. "$(dirname "$0")/../lib/compatibility.sh"
needs tgtd qemu-io jq python3

is_zeroed() { cmp -n $((64 << 20)) "$1" /dev/zero; } # FILE
truncate -s 64M "$work/tgt.img" "$work/offline.img"
start_pathd - <<CONF
[session]
path-timeout = 10s
CONF
refused "a target without a session is an error" "$iqn" 1 ctl check target "$iqn"

# ---- tgt ----

start_tgtd 2 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/tgt.img" && tgt_chap 1 chap-user chap-secret-123 &&
	tgt --op update --mode logicalunit --tid 1 --lun 1 --params thin_provisioning=1 || exit 1
echo chap-secret-123 >"$work/secret" && chmod 600 "$work/secret"
check "tgt: login" attach "${tgt_ports[@]}" --user chap-user --secret-file "$work/secret" || exit 1
check "tgt: the portals are verified" wait_until 10 portals_are_verified
check_target "$iqn" --scratch-lun 1 >/dev/null
equals "tgt: the temporary daemons need the secret" "$(result_of scratch-lun)" "problem: no-access"
chap=(--user chap-user --secret-file "$work/secret")
check_target "$iqn" --scratch-lun 1 "${chap[@]}" >/dev/null
equals "tgt: the host's sessions were not disconnected" "$(ctl session list --json | jq -c '[.sessions[].logins]')" "[1,1]"
check "tgt: the results equal the documentation" matches_table tgt
intact check "tgt: the test data is removed" is_zeroed "$work/tgt.img"

qemu-io -f raw -c 'write -P 0x5a 0 4k' "$(uri "$map")" >/dev/null
cp "$work/tgt.img" "$work/before.img"
check_json "a LUN with data is not used as a scratch LUN" 1 '.checks[-1].result == "not-scratch"' \
	ctl check target "$iqn" --scratch-lun 1 "${chap[@]}"
refused "the verdict lists what was not tested" "^Not tested: failover, registration, fencing, write-drain" 0 ctl check target "$iqn"
script -qc "stty cols 80; $scenario_build/tools/pathctl --socket $work/run/pathd.sock check target $iqn" /dev/null </dev/null |
	tr -d '\r' | tee "$work/terminal.txt" >&2
equals "the output fits a terminal" "$(grep -c ^Verdict "$work/terminal.txt") $(grep -E '.{81}' "$work/terminal.txt")" "1 "
check_json "without --scratch-lun, only the read-only checks run" 0 '.checks | length == 7' ctl check target "$iqn" \
	--report "$work/report.txt"
intact check "the LUN is unchanged" cmp "$work/tgt.img" "$work/before.img"
equals "the report contains no credentials and no data" "$(grep -cE 'chap-(user|secret)|5a5a5a5a' "$work/report.txt")" 0
mkdir "$work/devices.d" && printf '[device "IET/*"]\nquirks = preempt-removes-all-keys\n' >"$work/devices.d/iet.conf" && ctl reload >&2
check_target "$iqn" >/dev/null
equals "the quirks of a device module apply" "$(result_of reservations)" "warning: preempts-all"
rm "$work/devices.d/iet.conf" && ctl reload >&2
refused "a LUN without a path is an error" "LUN 7" 1 ctl check target "$iqn" --lun 7
check "tgt: logout" ctl logout "$iqn"

# ---- faulty targets ----

. "$(dirname "$0")/scripted.bash"
scripted_portals=2 start_scripted --tag-per-portal --lun 0=unit,1048576 --set 'alua={"1": 0, "2": 2}' --set tpgs=2 || exit 1
check "active/passive: login" attach "${scripted_ports[0]}" || exit 1
check_target "$attach_target" >/dev/null
equals "active/passive: explicit ALUA" "$(result_of alua)" "ok: explicit"
equals "active/passive: no read is sent to the standby path" "$(result_of large-pdus)" "ok: passed"
equals "active/passive: no reservations" "$(result_of reservations)" "note: unsupported"
check "active/passive: logout" ctl logout "$attach_target"

scripted unset tpgs >/dev/null
scripted unset alua >/dev/null
check "login" attach
scripted fault 0 9e -1 2 >/dev/null # READ CAPACITY (16): CHECK CONDITION without sense data
check_target "$attach_target" >/dev/null
equals "the check falls back to READ CAPACITY (10)" "$(results_of thin-provisioning large-pdus)" "ok: thick,ok: passed"
scripted heal 0 >/dev/null
scripted set lose_writes true >/dev/null
check_target "$attach_target" --scratch-lun 0 >/dev/null
equals "a target that loses writes is detected" "$(results_of failover write-drain)" "problem: failed,skipped: not-tested"
scripted portal "${scripted_ports[1]}" identity other >/dev/null
check_json "different LUNs behind two portals are detected" 1 '.checks[2] | .name == "identity" and .verdict == "problem"' \
	ctl check target "$attach_target"
check "logout" ctl logout "$attach_target"

scripted_portals=2 start_scripted --name "$iqn-weak" --set 'pages={"83": "0103000830000000000003e8"}' || exit 1
ctl portal add "127.0.0.1:${scripted_ports[0]}" >&2 && ctl login "$iqn-weak" >&2
refused "weak identifier: the hint names the option" allow-weak-id 0 ctl check target "$iqn-weak" --report "$work/report.txt"
equals "weak identifier: the refused path is not read" "$(results_of identity large-pdus)" "warning: weak,ok: passed"

# ---- reservations that pathd manages ----

end_pathd
rm -rf "$work/state"
start_pathd - <<CONF
[reservation]
cluster-id = 0123456789ab
node-id = 1
CONF
attach_target=$iqn
dd if=/dev/zero of="$work/tgt.img" bs=4k count=1 conv=notrunc status=none
check "managed: login" attach "${tgt_ports[@]}" --user chap-user --secret-file "$work/secret" || exit 1
check "managed: the node joins" eval 'ctl node set --nodes 1=a && ctl pr join "$map"'
check_target "$iqn" --scratch-lun 1 >/dev/null
equals "managed: the daemon's reservation state is reported" "$(result_of reservations)" "ok: in-use"
equals "managed: the LUN is not used as a scratch LUN" "$(result_of scratch-lun)" "problem: not-scratch"

# ---- a LUN that goes offline ----

set_online() { tgt --op update --mode logicalunit --tid 2 --lun 1 --params "online=$1" || exit 1; }
attach_and_set_offline() { # VERIFY-INTERVAL
	end_pathd
	rm -rf "$work/state"
	start_pathd - <<<$'[map]\n'"verify-interval = $1"
	set_online 1
	check "offline: login with a path check every $1" attach "${tgt_ports[@]}" || exit 1
	set_online 0
}
tgt_target 2 "$iqn-offline" && tgt_lun 2 1 "$work/offline.img" || exit 1
attach_target=$iqn-offline

attach_and_set_offline 30s
refused "offline: the check does not depend on an earlier path check" \
	"problem .*(TEST UNIT READY has failed|no path is up)" 1 ctl check target "$attach_target"

attach_and_set_offline 1s
for port in "${tgt_ports[@]}"; do
	check "offline: a path fails" wait_until 10 path_state_is "$port" failed
done
refused "offline: the check reports a problem" "problem .*no path is up" 1 ctl check target "$attach_target"
