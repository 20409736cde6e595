#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Discovery, CHAP, digests, data and slow logins against istgt.
set -u
. "$(dirname "$0")/lib.sh" "$1"
needs istgt jq

truncate -s 64M "$work/disk.img"
istgt_portals=2
istgt_user=carol istgt_secret=istgt-secret-1 istgt_mutual_user=target istgt_mutual_secret=istgt-target-2
printf istgt-secret-1 >"$work/one"
printf istgt-target-2 >"$work/target"
printf wrong-secret-12 >"$work/wrong"
chmod 600 "$work"/{one,target,wrong}
start_pathd
for auth in None CHAP "CHAP Mutual"; do
	start_istgt "$work/disk.img" "$auth" || exit 1
	portal=127.0.0.1:${istgt_ports[0]}
	options=()
	case $auth in
	CHAP) options=(--user carol --secret-file "$work/one") ;;
	"CHAP Mutual") options=(--user carol --secret-file "$work/one" --target-secret-file "$work/target") ;;
	esac
	check "discovery, istgt $auth" ctl portal add "$portal"
	[ "$auth" = None ] ||
		fails_with "login with a wrong secret fails, istgt $auth" login-unauthenticated ctl login "$istgt_iqn" --portal "$portal" --user carol --secret-file "$work/wrong"
	check "login, istgt $auth" ctl login "$istgt_iqn" "${options[@]}"
	map=$(maps | head -1)
	equals "two paths, istgt $auth" "$(usable_paths "$map")" 2
	check "verified data, istgt $auth" fio --name=d --ioengine=nbd --uri="$(uri "$map")" --rw=randwrite --bs=8k \
		--size=16M --iodepth=16 --verify=crc32c --do_verify=1 --verify_fatal=1 --output="$work/fio.out" --aux-path="$work"
	check "logout, istgt $auth" ctl logout "$istgt_iqn"
	check "portal remove, istgt $auth" ctl portal remove "$portal"
	end_spawned "$istgt_pid"
done
start_istgt "$work/disk.img" None || exit 1
check "discovery before the digest test" ctl portal add "127.0.0.1:${istgt_ports[0]}"
check "login with digests" ctl login "$istgt_iqn" --header-digest crc32c --data-digest crc32c
equals "digests are negotiated" "$(ctl session list --json | jq -r '[.sessions[] | select(.state == "up")][0].agreed | "\(.header_digest) \(.data_digest)"')" "true true"
map=$(maps | head -1)
check "verified data with digests" fio --name=d --ioengine=nbd --uri="$(uri "$map")" --rw=randwrite --bs=64k \
	--size=16M --iodepth=8 --verify=crc32c --do_verify=1 --verify_fatal=1 --output="$work/fio.out" --aux-path="$work"

# istgt handles one login at a time and needs about a second for each. A login that pathd abandoned would only
# lengthen that queue.
check "the login is made persistent" ctl login "$istgt_iqn" --persistent
kill_pathd
start_pathd
check "after a crash, both paths are usable" wait_until 30 has_usable "$map" 2
equals "after a crash, no login has timed out" "$(ctl status --json | jq '[.login_failures[].count] | add // 0')" 0
