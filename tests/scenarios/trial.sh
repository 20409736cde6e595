#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests `pathctl check target --portal`, which needs neither a running daemon nor root.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd jq python3 setpriv

# Another user may be unable to enter the build directory.
mkdir -p "$work"/{build/{pathd,tools},tmp,home} && chmod 755 "$work" && chown nobody "$work"/{tmp,home}
cp "$scenario_build/pathd/pathd" "$work/build/pathd/" && cp "$scenario_build/tools/pathctl" "$work/build/tools/"
scenarios=$(realpath "$(dirname "$0")")
cd "$work/home" || exit
as_root() { TMPDIR=$work/tmp "$work/build/tools/pathctl" check target "$@"; }
as_user() { TMPDIR=$work/tmp setpriv --reuid nobody --regid nogroup --clear-groups "$work/build/tools/pathctl" check target "$@"; }
results() { jq -r '[.checks[] | select(.name | test($names)) | .result] | join(" ")' --arg names "$1" "${2:-pathd-check.json}"; } # PATTERN [FILE]
isids() { grep -oE 'ISID [0-9a-f]{12}' pathd-check.json | sort -u; }
leftovers() { ls -A "$work/tmp"; pgrep -x pathd; }
has_no_leftovers() { [ -z "$(leftovers)" ]; }

# ---- tgt ----

truncate -s 64M "$work/tgt.img"
start_tgtd 2 && tgt_target 1 "$iqn" || exit 1
portals=(--portal "127.0.0.1:${tgt_ports[0]}" --portal "127.0.0.1:${tgt_ports[1]}")
refused "a target without a LUN names the initiator" "present a LUN to the initiator iqn.2026-12.org.pathd:trial" 1 as_user "${portals[@]}"
tgt_lun 1 1 "$work/tgt.img" && tgt_chap 1 chap-user chap-secret-123 || exit 1
refused "a missing secret is a problem" "for CHAP, use --secret-file" 1 as_user "${portals[@]}"
check "the report of a failed login has the debug log" grep -q AuthMethod pathd-check.json

chap=(--user chap-user --secret-file -)
refused "a wrong secret has its own hint" "check the CHAP user name" 1 as_user "${portals[@]}" "${chap[@]}" <<<wrong-secret-123
ln -sf victim pathd-check.json
check "a portal can be repeated" as_user "${portals[@]}" "${portals[@]}" "${chap[@]}" <<<chap-secret-123
check "the report replaces a link" test ! -e victim
refused "a user gets a verdict" "^Verdict: no problem" 0 as_user "${portals[@]}" "${chap[@]}" <<<chap-secret-123
equals "the checks have used both portals" "$(results 'discovery|connection|portal-groups|large-pdus')" "found connected shared passed"
check "the report has the SCSI commands" grep -q INQUIRY pathd-check.json
equals "the report contains no credentials" "$(grep -cE 'chap-(user|secret)' pathd-check.json)" 0
equals "no file or process remains" "$(leftovers)" ""
equals "no session remains" "$(tgt --op show --mode conn --tid 1)" ""
first=$(isids)
as_user "${portals[@]}" "${chap[@]}" <<<chap-secret-123 >&2
equals "a second run uses other ISIDs" "$(comm -12 <(echo "$first") <(isids))${first:+,}" ,

refused "a scratch LUN needs root" "run the command as root" 1 as_user "${portals[@]}" --scratch-lun 1
check "root can use a scratch LUN" as_root "${portals[@]}" "${chap[@]}" --scratch-lun 1 --report root.json <<<chap-secret-123
equals "failover and fencing are tested" "$(results 'failover|fencing' root.json)" "passed preempt"
intact check "the test data is removed" cmp -n $((64 << 20)) "$work/tgt.img" /dev/zero

tgt_target 2 "$iqn-other" || exit 1
refused "several targets are listed" "^ +$iqn-other\$" 1 as_user "${portals[@]}"
refused "a mistyped target is named" "do not report $iqn-typo" 1 as_user "$iqn-typo" "${portals[@]}"
check "one of them can be selected" as_user "$iqn" "${portals[@]}" "${chap[@]}" <<<chap-secret-123
reserve_ports 1 closed
refused "a closed portal is a problem" "problem +discovery.*refused" 1 as_user --portal "127.0.0.1:${closed[0]}"
refused "the options of a login need a portal" "requires --portal" 2 as_user "$iqn" --user alice

tgt_lun 2 1 "$work/tgt.img" && tgt_chap 2 short-user short || exit 1
short=("$iqn-other" "${portals[@]}" --user short-user --secret-file -)
refused "a short secret only gives a warning" "warning: the CHAP secret is shorter" 0 as_user "${short[@]}" <<<short
refused "an invalid secret is an error" "the CHAP secret has non-hex" 1 as_user "${short[@]}" <<<0xzz

tgt --op bind --mode account --user chap-user || exit 1
refused "a discovery that needs CHAP has a hint" "hint: for CHAP" 1 as_user "${portals[@]}"
as_user "$iqn" "${portals[@]}" "${chap[@]}" <<<chap-secret-123 >&2
equals "the discovery uses the secret if it needs one" "$(results 'discovery|connection')" "found connected"
as_user "${short[@]}" <<<short >&2
equals "a named target needs no discovery" "$(results 'discovery|portal-groups')" "refused shared"

# This check waits for the LUN, so it runs alongside the following ones.
tgt --op update --mode logicalunit --tid 2 --lun 1 --params online=0 || exit 1
as_user "${short[@]}" --report offline.json <<<short >&2 &
offline_pid=$!

# ---- an active/passive array ----

. "$scenarios/scripted.bash"
scripted_portals=2 start_scripted --tag-per-portal --lun 0=unit,1048576 --set 'alua={"1": 0, "2": 2}' --set tpgs=2 || exit 1
portals=(--portal "127.0.0.1:${scripted_ports[0]}" --portal "127.0.0.1:${scripted_ports[1]}")
check "active/passive: the check succeeds" as_root "${portals[@]}" --scratch-lun 0 --report root.json
equals "active/passive: the standby path is not activated" "$(results 'alua|failover' root.json)" "explicit single-path"
tgt_target 3 "$iqn-third" && tgt_lun 3 1 "$work/tgt.img" && tgt --op bind --mode account --tid 3 --user chap-user || exit 1
refused "a portal without the target is a warning" "warning +discovery +the portal 127.0.0.1:${scripted_ports[0]} does not" 0 \
	as_user "$iqn-third" --portal "127.0.0.1:${tgt_ports[0]}" "${portals[@]::2}" "${chap[@]}" <<<chap-secret-123
scripted portal "${scripted_ports[1]}" advertise 203.0.113.9:3260 >&2
refused "an unreachable portal is a warning" "warning +connection +1 of 2 logins.*203.0.113.9" 0 as_user "${portals[@]::2}"
scripted portal "${scripted_ports[1]}" advertise "127.0.0.1:${scripted_ports[1]}" >&2
scripted set alua '{"1": 2, "2": 2}' >&2
as_user "${portals[@]}" >&2
equals "active/passive: a LUN with only standby paths is checked" "$(results connection)" connected
equals "active/passive: no port group was switched, and no reset was sent" "$(grep -cE '^(switch|task) ' "$work/scripted.log")" 0

wait $offline_pid
equals "a LUN that is not ready is a problem" "$? $(results alua offline.json)" "1 no-map"

# ---- interruptions ----

kill -STOP "$scripted_pid"
TMPDIR=$work/tmp "$work/build/tools/pathctl" check target "${portals[@]}" >&2 &
check "the daemon of a waiting check runs" wait_until 5 compgen -G "$work/tmp/*/run/pathd.sock"
kill -KILL $!
check "nothing remains after pathctl was killed" wait_until 5 has_no_leftovers
kill -CONT "$scripted_pid"
printf '#!/bin/sh\necho "pathd: broken" >&2; exit 1\n' >"$work/build/pathd/pathd"
refused "a daemon that cannot start is reported" "cannot start a temporary pathd: pathd: broken" 1 as_user "${portals[@]}"
equals "its directory is removed" "$(leftovers)" ""
