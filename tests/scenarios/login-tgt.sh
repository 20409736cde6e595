#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Discovery, logins with and without CHAP, digests and portals against tgt.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs tgtd tgtadm jq

truncate -s 64M "$work/disk.img"
start_tgtd 8 || exit 1
tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" || exit 1
tgt_target 2 "$iqn.chap" && tgt_lun 2 1 "$work/disk.img" "" chap-disk || exit 1
tgt_chap 2 alice one-way-secret
tgt_target 3 "$iqn.mutual" && tgt_lun 3 1 "$work/disk.img" "" mutual-disk || exit 1
tgt_chap 3 bob one-way-secret2
tgt_chap 3 target-name target-secret1 outgoing
tgt_target 4 "$iqn.digest" && tgt_lun 4 1 "$work/disk.img" "" digest-disk || exit 1
tgt --op update --mode target --tid 4 --name HeaderDigest --value CRC32C,None
tgt --op update --mode target --tid 4 --name DataDigest --value CRC32C,None
printf one-way-secret >"$work/one"
printf one-way-secret2 >"$work/two"
printf target-secret1 >"$work/target"
printf wrong-secret-12 >"$work/wrong"
chmod 600 "$work"/{one,two,target,wrong}

first_portal=127.0.0.1:${tgt_ports[0]}
start_pathd
check "discovery by a portal" ctl portal add "127.0.0.1:${tgt_ports[0]}"
equals "discovery finds all targets" "$(ctl target list --json | jq '.targets | length')" 4
for port in "${tgt_ports[@]:1}"; do # tgt reports only the portal that receives the request
	check "discovery by portal $port" ctl portal add "127.0.0.1:$port"
done
equals "discovery finds all portals" "$(ctl target list --json | jq "[.targets[] | select(.name == \"$iqn\")][0].portals | length")" 8

check "login over one portal" ctl login "$iqn" --portal "127.0.0.1:${tgt_ports[0]}"
equals "makes one session" "$(sessions_up)" 1
map=$(maps)
equals "and a map with one path" "$(usable_paths "$map")" 1
check "login over all portals" ctl login "$iqn"
equals "makes eight sessions" "$(sessions_up)" 8
equals "one map" "$(maps | wc -l)" 1
equals "with eight paths" "$(usable_paths "$map")" 8
check "login again is no error" ctl login "$iqn"
equals "and makes no more sessions" "$(sessions_up)" 8
check "data can be read" nbdinfo "$(uri "$map")"
check "logout" ctl logout "$iqn"
equals "ends the sessions" "$(sessions_up)" 0
equals "and the map" "$(maps)" ""

fails_with "CHAP is needed where the target wants it" login-unauthenticated ctl login "$iqn.chap" --portal "127.0.0.1:${tgt_ports[0]}"
fails_with "a wrong secret is refused" login-unauthenticated ctl login "$iqn.chap" --portal "127.0.0.1:${tgt_ports[0]}" --user alice --secret-file "$work/wrong"
check "one-way CHAP" ctl login "$iqn.chap" --portal "127.0.0.1:${tgt_ports[0]}" --user alice --secret-file "$work/one"
equals "the session says so" "$(ctl session list --json | jq -r '[.sessions[] | select(.state == "up")][0].auth')" chap
check "logout of it" ctl logout "$iqn.chap"
refused "mutual CHAP: a target that cannot prove itself" "." 1 \
	ctl login "$iqn.mutual" --portal "127.0.0.1:${tgt_ports[0]}" --user bob --secret-file "$work/two" --target-secret-file "$work/wrong"
check "mutual CHAP" ctl login "$iqn.mutual" --portal "127.0.0.1:${tgt_ports[0]}" --user bob --secret-file "$work/two" --target-secret-file "$work/target"
equals "the session says that too" "$(ctl session list --json | jq -r '[.sessions[] | select(.state == "up")][0].auth')" mutual_chap
fails_with "the same secret both ways is refused" invalid \
	ctl login "$iqn.mutual" --portal "127.0.0.1:${tgt_ports[1]}" --user bob --secret-file "$work/two" --target-secret-file "$work/two"
ctl support >"$work/support.txt"
check "a report of a fault has the session" grep -q '"auth": "mutual_chap"' "$work/support.txt"
equals "and cards and iSNS servers" "$(grep -cE '^# pathctl (instance|isns) list' "$work/support.txt")" 2
check "logout of the mutual one" ctl logout "$iqn.mutual"

for digest in crc32c none; do
	check "login with digests: $digest" ctl login "$iqn.digest" --portal "127.0.0.1:${tgt_ports[0]}" --header-digest $digest --data-digest $digest
	equals "agreed on digests: $digest" "$(ctl session list --json | jq -r '[.sessions[] | select(.state == "up")][0].agreed | "\(.header_digest) \(.data_digest)"')" \
		"$([ $digest = crc32c ] && echo true true || echo false false)"
	map=$(maps)
	check "data with digests: $digest" fio --name=d --ioengine=nbd --uri="$(uri "$map")" --rw=randwrite --bs=16k \
		--size=16M --iodepth=16 --verify=crc32c --do_verify=1 --verify_fatal=1 --output="$work/fio.out" --aux-path="$work"
	check "logout with digests: $digest" ctl logout "$iqn.digest"
done
if grep -rqE 'one-way-secret|target-secret1|wrong-secret-12' "$work/pathd.log" "$work/support.txt" "$work/state" "$work/run" 2>/dev/null; then
	not_ok "no secret in logs or state" "$(grep -rlE 'one-way-secret|target-secret1' "$work/pathd.log" "$work/state" | head -1)"
else
	ok "no secret in logs or state"
fi

# A second host with tgt's default settings: its first LUN has the same WWID as the first LUN here.
check "login to a unit with tgt's own identity" ctl login "$iqn" --portal "127.0.0.1:${tgt_ports[0]}"
truncate -s 64M "$work/other.img"
start_tgtd 1 && tgt_target 1 "$iqn.other" && tgt_lun 1 1 "$work/other.img" || exit 1
check "discovery at another host" ctl portal add "127.0.0.1:${tgt_ports[0]}"
check "login to the same identity there" ctl login "$iqn.other"
equals "two maps" "$(maps | wc -l)" 2
equals "the status names the remedy" "$(ctl status --json | jq '[.problems[] | select(.hint | test("same-storage"))] | length')" 1

with_secret() { ctl login "$iqn.digest" --portal "$first_portal" --user alice --secret-file "$work/one" "$@"; }
fails_with "a secret that the target does not ask for" login-unauthenticated with_secret
printf '%s\n' '[chap]' 'allow-none = yes' >>"$work/pathd.conf"
check "may be allowed" ctl reload
fails_with "but the target must prove itself where that is asked" login-unauthenticated with_secret \
	--target-user target-name --target-secret-file "$work/target"
check "and is then left out" with_secret --one-way
unasked=$(ctl session list --json | jq '[.sessions[] | select(.target | endswith(".digest")) | select(.chap_user == "alice")][0]')
equals "which the session shows" "$(jq -r .auth <<<"$unasked")" none
check "also to people" eval 'ctl session show "$(jq .id <<<"$unasked")" | grep "none as alice.*without its secret"'

refused "an unknown target is named" "iqn.2026-01.org.example:nobody" 1 ctl login iqn.2026-01.org.example:nobody
refused "a bad portal is named" "." 1 ctl portal add 127.0.0.1:99999
refused "a portal that nobody serves" "127.0.0.1:9" 1 ctl portal add 127.0.0.1:9
