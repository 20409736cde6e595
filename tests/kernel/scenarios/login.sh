#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests login and logout of kernel sessions: one to eight paths, CHAP, digests, and cleanup after logout.
kernel_memory=640
. "$(dirname "$0")/../lib.sh" "$@"

parameter() { # NAME: prints its distinct values over all kernel connections
	sort -u /sys/class/iscsi_connection/connection*/"$1" | tr '\n' ' ' | sed 's/ $//'
}
nothing_left() { # WHEN
	check "$1: no kernel session is left" wait_until 10 eval '[ -z "$(kernel_sessions)" ]'
	check "$1: no disk is left" wait_until 10 eval '! compgen -G "/sys/block/sd*"'
	check "$1: no map is left" wait_until 10 eval '[ "$(dmsetup ls)" = "No devices found" ]'
}

network 8
start_udev
lio_disk one 64
lio_disk two 32
lio_target "$iqn" 8 one
start_pathd

# ---- one to eight paths ----

check "the portal is added" ctl portal add 10.0.1.2
check "login at one portal succeeds" ctl login "$iqn" --portal 10.0.1.2
check "a map with one path is created" wait_map 1 10
one_device=$(readlink -e "/dev/mapper/$map")
check "login at the other portals succeeds" log_in 8
check "the map has eight paths" wait_map 8 20
equals "the map is the same device" "$(readlink -e "/dev/mapper/$map")" "$one_device"
equals "only one map exists" "$(dmsetup ls --target multipath | wc -l)" 1
equals "eight kernel sessions exist" "$(kernel_sessions | wc -w)" 8
equals "pathd reports eight usable paths" "$(usable_paths "$map")" 8
check "written data is read back unchanged" eval 'dd if=/dev/urandom of="$work/data" bs=1M count=8 2>/dev/null &&
	dd if="$work/data" of="/dev/mapper/$map" bs=256k seek=224 oflag=direct 2>/dev/null &&
	cmp -i 0:$((56 << 20)) "$work/data" "/dev/mapper/$map"' &&
	intact check "the target's backing file contains the written data" cmp -i 0:$((56 << 20)) "$work/data" /tmp/one.img
equals "sysfs shows the initiator name" "$(sort -u /sys/class/iscsi_session/session*/initiatorname)" \
	"$(ctl node show --json | jq -r .name)"

# ---- a planned logout ----

check "background I/O starts" start_traffic 60
check "logout at one portal succeeds" ctl logout "$iqn" --portal 10.0.8.2
check "seven sessions are left" wait_until 10 eval '[ "$(kernel_sessions | wc -w)" = 7 ]'
equals "seven disks are left" "$(disks_of | wc -w)" 7
equals "seven paths are left" "$(path_states "$map")" "A A A A A A A"
stop_traffic "logout of one session during I/O: no I/O error"
check "a new login at that portal succeeds" ctl login "$iqn" --portal 10.0.8.2
check "the map has eight paths again" wait_map 8 10
check "logout of all sessions succeeds" ctl logout "$iqn"
nothing_left "after logout"
check "login succeeds after the logout" ctl login "$iqn" --portal 10.0.1.2 --portal 10.0.2.2
check "a map with two paths is created" wait_map 2 10
check "logout of both sessions succeeds" ctl logout "$iqn"
nothing_left "after the second logout"

# ---- digests ----

for digest in --header-digest --data-digest; do
	check "login with $digest succeeds" ctl login "$iqn" --portal 10.0.1.2 $digest crc32c
	check "$digest: a map is created" wait_map 1 10
	check "$digest: reads succeed" dd if="/dev/mapper/$map" of=/dev/null bs=64k count=64 iflag=direct
	name=${digest#--}
	equals "$digest: the digest is enabled in the kernel" "$(parameter "${name/-/_}")" 1
	equals "$digest: reads return the written data" \
		"$(cmp -i 0:$((56 << 20)) "$work/data" "/dev/mapper/$map" 2>&1 | tee -a "$work/io.log")" ""
	check "$digest: logout succeeds" ctl logout "$iqn"
	nothing_left "$digest"
done

# ---- CHAP ----

echo -n initiator-secret >"$work/secret"
echo -n target-secret-1 >"$work/target-secret"
echo -n not-the-secret-1 >"$work/wrong"
chmod 600 "$work"/*secret "$work/wrong"
lio_chap 1 host-user initiator-secret
lio_chap 2 host-user initiator-secret target-user target-secret-1
login() { ctl login "$iqn" "$@"; }
fails_with "CHAP: login without a secret fails" login-unauthenticated login --portal 10.0.1.2
fails_with "CHAP: login with a wrong secret fails" login-unauthenticated \
	login --portal 10.0.1.2 --user host-user --secret-file "$work/wrong"
equals "CHAP: failed logins leave no kernel session" "$(kernel_sessions)" ""
check "CHAP: login with the correct secret succeeds" \
	login --portal 10.0.1.2 --user host-user --secret-file "$work/secret"
check "login with mutual CHAP succeeds" login --portal 10.0.2.2 --user host-user --secret-file "$work/secret" \
	--target-user target-user --target-secret-file "$work/target-secret"
check "CHAP: the map has two paths" wait_map 2 10
logins() { ctl session list --json | jq '.sessions[] | select(.portal == "10.0.2.2:3260") | .logins'; }
logged_in_again() { # issues a read, so that there is a segment to reset
	dd if="/dev/mapper/$map" of=/dev/null bs=4k count=100 iflag=direct
	[ "$(logins)" -gt "$before" ]
}
before=$(logins)
fault reset on 2
check "CHAP: the session logs in again after a reset" wait_until 10 logged_in_again
check "CHAP: both paths are active after the reset" wait_until 10 eval \
	'has_active "$map" 2 && [ "$(session_states)" = "LOGGED_IN LOGGED_IN" ]'
equals "no secret appears in sysfs" "$(grep -rlsE 'initiator-secret|target-secret' \
	/sys/class/iscsi_session/*/* /sys/class/iscsi_connection/*/* 2>/dev/null)" ""
equals "no secret appears in the log" "$(grep -cE 'initiator-secret|target-secret' "$work/pathd.log")" 0
end_pathd
start_pathd
check "CHAP: the method of adopted sessions is unknown" wait_until 10 json_matches 0 \
	'[.sessions[] | select(.state == "up") | .auth] == ["unknown", "unknown"]' ctl session list
settle
check "logout of the CHAP sessions succeeds" ctl logout "$iqn"
nothing_left "CHAP"
