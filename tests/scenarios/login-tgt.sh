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
check "discovery on the first portal" ctl portal add "127.0.0.1:${tgt_ports[0]}"
equals "discovery finds all targets" "$(ctl target list --json | jq '.targets | length')" 4
for port in "${tgt_ports[@]:1}"; do # tgt reports only the portal that receives the request
	check "discovery on portal $port" ctl portal add "127.0.0.1:$port"
done
equals "discovery finds all portals" "$(ctl target list --json | jq "[.targets[] | select(.name == \"$iqn\")][0].portals | length")" 8

check "login to one portal succeeds" ctl login "$iqn" --portal "127.0.0.1:${tgt_ports[0]}"
equals "login to one portal creates one session" "$(sessions_up)" 1
map=$(maps)
equals "login to one portal creates a map with one path" "$(usable_paths "$map")" 1
check "login to all portals succeeds" ctl login "$iqn"
equals "login to all portals creates eight sessions" "$(sessions_up)" 8
equals "eight sessions share one map" "$(maps | wc -l)" 1
equals "the map has eight paths" "$(usable_paths "$map")" 8
check "a repeated login succeeds" ctl login "$iqn"
equals "a repeated login creates no more sessions" "$(sessions_up)" 8
check "the NBD export can be opened" nbdinfo "$(uri "$map")"
check "logout succeeds" ctl logout "$iqn"
equals "logout closes the sessions" "$(sessions_up)" 0
equals "logout removes the map" "$(maps)" ""

fails_with "login without CHAP fails if the target requires it" login-unauthenticated ctl login "$iqn.chap" --portal "127.0.0.1:${tgt_ports[0]}"
fails_with "login with a wrong secret fails" login-unauthenticated ctl login "$iqn.chap" --portal "127.0.0.1:${tgt_ports[0]}" --user alice --secret-file "$work/wrong"
check "login with one-way CHAP succeeds" ctl login "$iqn.chap" --portal "127.0.0.1:${tgt_ports[0]}" --user alice --secret-file "$work/one"
equals "the session reports one-way CHAP" "$(ctl session list --json | jq -r '[.sessions[] | select(.state == "up")][0].auth')" chap
check "a target secret is added to the login" ctl login "$iqn.chap" --portal "127.0.0.1:${tgt_ports[0]}" --user alice \
	--secret-file "$work/one" --target-secret-file "$work/target"
equals "the session still reports one-way CHAP" "$(ctl session list --json | jq -r '[.sessions[] | select(.state == "up")][0].auth')" chap
check "logout of the one-way CHAP session" ctl logout "$iqn.chap"
fails_with "mutual CHAP fails if the target has the wrong secret" target-auth-failed \
	ctl login "$iqn.mutual" --portal "127.0.0.1:${tgt_ports[0]}" --user bob --secret-file "$work/two" --target-secret-file "$work/wrong"
check "login with mutual CHAP succeeds" ctl login "$iqn.mutual" --portal "127.0.0.1:${tgt_ports[0]}" --user bob --secret-file "$work/two" --target-secret-file "$work/target"
equals "the session reports mutual CHAP" "$(ctl session list --json | jq -r '[.sessions[] | select(.state == "up")][0].auth')" mutual_chap
fails_with "the same secret for both directions is rejected" invalid \
	ctl login "$iqn.mutual" --portal "127.0.0.1:${tgt_ports[1]}" --user bob --secret-file "$work/two" --target-secret-file "$work/two"
ctl support >"$work/support.txt"
check "pathctl support includes the session" grep -q '"auth": "mutual_chap"' "$work/support.txt"
equals "pathctl support includes adapters and iSNS servers" "$(grep -cE '^# pathctl (adapter|isns) list' "$work/support.txt")" 2
check "logout of the mutual CHAP session" ctl logout "$iqn.mutual"

for digest in crc32c none; do
	check "login with digests: $digest" ctl login "$iqn.digest" --portal "127.0.0.1:${tgt_ports[0]}" --header-digest $digest --data-digest $digest
	equals "negotiated digests: $digest" "$(ctl session list --json | jq -r '[.sessions[] | select(.state == "up")][0].agreed | "\(.header_digest) \(.data_digest)"')" \
		"$([ $digest = crc32c ] && echo true true || echo false false)"
	map=$(maps)
	check "verified data with digests: $digest" fio --name=d --ioengine=nbd --uri="$(uri "$map")" --rw=randwrite --bs=16k \
		--size=16M --iodepth=16 --verify=crc32c --do_verify=1 --verify_fatal=1 --output="$work/fio.out" --aux-path="$work"
	check "logout with digests: $digest" ctl logout "$iqn.digest"
done
if grep -rqE 'one-way-secret|target-secret1|wrong-secret-12' "$work/pathd.log" "$work/support.txt" "$work/state" "$work/run" 2>/dev/null; then
	not_ok "no secret in logs or state" "$(grep -rlE 'one-way-secret|target-secret1' "$work/pathd.log" "$work/state" | head -1)"
else
	ok "no secret in logs or state"
fi

# A second host with tgt's default settings: its first LUN has the same WWID as the first LUN here.
check "login to a LUN with tgt's default WWID" ctl login "$iqn" --portal "127.0.0.1:${tgt_ports[0]}"
truncate -s 64M "$work/other.img"
start_tgtd 1 && tgt_target 1 "$iqn.other" && tgt_lun 1 1 "$work/other.img" || exit 1
check "discovery on a second tgt host" ctl portal add "127.0.0.1:${tgt_ports[0]}"
check "login to a LUN with the same WWID on the second host" ctl login "$iqn.other"
equals "LUNs with a duplicate WWID get separate maps" "$(maps | wc -l)" 2
equals "status suggests same-array" "$(ctl status --json | jq '[.problems[] | select(.hint | test("same-array"))] | length')" 1

with_secret() { ctl login "$iqn.digest" --portal "$first_portal" --user alice --secret-file "$work/one" "$@"; }
fails_with "login with a secret fails if the target does not use CHAP" login-unauthenticated with_secret
printf '%s\n' '[chap]' 'allow-none = yes' >>"$work/pathd.conf"
check "reload with allow-none = yes" ctl reload
fails_with "allow-none: login with mutual CHAP still fails" login-unauthenticated with_secret \
	--target-user target-name --target-secret-file "$work/target"
check "allow-none: login with one-way CHAP succeeds" with_secret --one-way
without_chap=$(ctl session list --json | jq '[.sessions[] | select(.target | endswith(".digest")) | select(.chap_user == "alice")][0]')
equals "allow-none: the session reports no authentication" "$(jq -r .auth <<<"$without_chap")" none
check "allow-none: session show reports the unused secret" eval 'ctl session show "$(jq .id <<<"$without_chap")" | grep "none as alice.*without using the CHAP secret"'

refused "login to an unknown target fails with its name" "iqn.2026-01.org.example:nobody" 1 ctl login iqn.2026-01.org.example:nobody
refused "portal add rejects an invalid port" "." 1 ctl portal add 127.0.0.1:99999
refused "portal add fails if the connection is refused" "127.0.0.1:9" 1 ctl portal add 127.0.0.1:9
has_refusing_portal() { ctl portal list --names | grep -x 127.0.0.1:9; }
equals "the portal that refused is not added" "$(has_refusing_portal)" ""
end_pathd
start_pathd
equals "the portal that refused is not stored" "$(has_refusing_portal)" ""
