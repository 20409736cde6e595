#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests how `pathctl policy set` selects maps and paths, which settings it keeps, and what it reports.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd fio jq

truncate -s 8M "$work/1.img" "$work/2.img"
start_tgtd 3 && tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/1.img" && tgt_lun 1 2 "$work/2.img" &&
	start_proxy "${tgt_ports[@]}" || exit 1
start_pathd
check "login creates the maps" attach "${proxy_ports[@]}"
map=mpath0
of_paths() { ctl map show $map --json | jq -r "[.paths | sort_by(.session)[].$1] | join(\" \")"; } # FIELD
read -r a b c < <(of_paths name)
read -r portal_a _ < <(of_paths portal)
yields() { # NAME FIELD VALUES ARGUMENT…
	equals "$1" "$(ctl policy set $map "${@:4}" >&2 && of_paths "$2")" "$3"
}
policies() { ctl map list --json | jq -r '[.maps | sort_by(.name)[].policy] | join(" ")'; }

refused "the reply has the path groups" "group 2" 0 ctl policy set $map failover
refused "the event names both policies" "from least-queue-depth to failover" 0 ctl events --past
yields "an interface selects all of its paths" weight "5 5 5" weighted-paths --weight lo=5
yields "a portal selects its path, and the others keep their weights" weight "7 5 5" --weight "$portal_a=7"
yields "the same policy keeps the weights" weight "7 0 5" weighted-paths --weight "$b=0"
refused "a repeated command changes nothing" unchanged 0 ctl policy set $map --weight "$b=0" --json
yields "--reset clears the other paths" weight "0 3 0" --reset --weight "$b=3"
yields "--reset alone clears all paths" weight "0 0 0" --reset
check "two paths are excluded" ctl policy set $map --weight "$a=4294967295,$b=4294967295"
fails_with "a second command cannot exclude the last path" bad-policy ctl policy set $map --weight "$c=4294967295"
yields "a policy without weights clears them" weight "0 0 0" round-robin-subset --primary "$a,$b"
yields "a role leaves the other roles alone" role "primary primary standby" --standby "$c"
yields "failover does not inherit two primary paths" role "unset unset standby" failover --preferred "$a"
yields "a role leaves the preference alone" preferred "true false false" --primary "$a"
yields "a new primary path replaces the old one" role "unset primary standby" --primary "$b"
yields "a new preferred path replaces the old one" preferred "false true false" --preferred "$b"
yields "a standby path is no longer preferred" preferred "false false false" --standby "$b"
fails_with "an interface with several paths cannot be preferred" "bad-policy:lo has several" \
	ctl policy set $map --preferred lo

check_json "a policy that keeps the roles has no note" 0 'has("note") | not' ctl policy set $map round-robin-subset
refused "a cleared standby role is reported" "note: .*standby" 0 ctl policy set $map round-robin
ctl policy set $map weighted-paths --weight "$a=1" >/dev/null
refused "cleared weights are reported" "note: .*weights" 0 ctl policy set $map failover --preferred "$a"
refused "a cleared preference is reported" "note: .*preferred" 0 ctl policy set $map round-robin-subset --primary "$a,$b"
refused "cleared primary roles are reported" "note: .*primary" 0 ctl policy set $map failover

check "--all accepts least-queue" ctl policy set --all least-queue
equals "all maps have that policy" "$(policies)" "least-queue-depth least-queue-depth"
refused "--all fails if a map rejects the change" '"ok": false' 1 \
	ctl policy set --all failover --preferred "$(map=mpath1 of_paths name | cut -d ' ' -f 1)" --json
equals "the other map is changed anyway" "$(policies)" "least-queue-depth failover"
refused "--all cannot be combined with a map" either 2 ctl policy set $map failover --all
equals "the list has the settings of each policy" \
	"$(ctl policy list --json | jq -c '.policies[0].settings')" '["role","preferred"]'

# 100 ms on one path of three; round robin would give it 100 of the reads.
check "least-delay is accepted" ctl policy set $map least-delay
proxy p0 delay 50 >/dev/null
check "300 reads succeed" fio --name=reads --ioengine=nbd --uri="$(uri $map)" --rw=randread --bs=4k --size=8M \
	--number_ios=300
at_most "least-delay learns to avoid the slow path" \
	"$(ctl map show $map --json | jq ".paths[] | select(.portal | endswith(\":${proxy_ports[0]}\")) | .stats.reads")" 30
