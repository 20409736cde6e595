#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests login and logout of kernel sessions: one to eight paths, CHAP, digests, and cleanup after logout.
kernel_memory=640
. "$(dirname "$0")/../lib.sh" "$@"

parameter() { # NAME: prints its distinct values over all kernel connections
	sort -u /sys/class/iscsi_connection/connection*/"$1" | tr '\n' ' ' | sed 's/ $//'
}
nothing_left() { # WHEN
	check "$1: no session in the kernel" wait_until 10 eval '[ -z "$(kernel_sessions)" ]'
	check "$1: no disk" wait_until 10 eval '! compgen -G "/sys/block/sd*"'
	check "$1: no map" wait_until 10 eval '[ "$(dmsetup ls)" = "No devices found" ]'
}

traffic_iops=20
network 8
start_udev
lio_disk one 64
lio_disk two 32
lio_target "$iqn" 8 one
start_pathd

# ---- one to eight paths ----

check "a portal" ctl portal add 10.0.1.2
check "log in at one portal" ctl login "$iqn" --portal 10.0.1.2
check "a map with one path" wait_map 1 10
one_device=$(readlink -e "/dev/mapper/$map")
check "log in at the others" log_in 8
check "eight paths in the same map" wait_map 8 20
equals "the map is the same device" "$(readlink -e "/dev/mapper/$map")" "$one_device"
equals "one map" "$(dmsetup ls --target multipath | wc -l)" 1
equals "eight sessions" "$(kernel_sessions | wc -w)" 8
equals "pathd counts the same" "$(usable_paths "$map")" 8
check "data goes out and comes back" eval 'dd if=/dev/urandom of="$work/data" bs=1M count=8 2>/dev/null &&
	dd if="$work/data" of="/dev/mapper/$map" bs=256k seek=224 oflag=direct 2>/dev/null &&
	cmp -i 0:$((56 << 20)) "$work/data" "/dev/mapper/$map"' &&
	intact check "and is the target's" cmp -i 0:$((56 << 20)) "$work/data" /tmp/one.img
equals "the kernel knows the initiator's name" "$(sort -u /sys/class/iscsi_session/session*/initiatorname)" \
	"$(ctl node show --json | jq -r .name)"

# ---- a planned logout ----

check "traffic" start_traffic 60
check "log out at one portal" ctl logout "$iqn" --portal 10.0.8.2
check "seven sessions are left" wait_until 10 eval '[ "$(kernel_sessions | wc -w)" = 7 ]'
equals "seven disks" "$(disks_of | wc -w)" 7
equals "seven paths" "$(path_states "$map")" "A A A A A A A"
stop_traffic "a planned logout under traffic: no I/O error"
check "log in again" ctl login "$iqn" --portal 10.0.8.2
check "eight paths again" wait_map 8 10
check "log out" ctl logout "$iqn"
nothing_left "after logout"
check "log in after it" ctl login "$iqn" --portal 10.0.1.2 --portal 10.0.2.2
check "two paths" wait_map 2 10
check "log out of both" ctl logout "$iqn"
nothing_left "after the second logout"

# ---- digests ----

for digest in --header-digest --data-digest; do
	check "$digest" ctl login "$iqn" --portal 10.0.1.2 $digest crc32c
	check "$digest: a map" wait_map 1 10
	check "$digest: data" dd if="/dev/mapper/$map" of=/dev/null bs=64k count=64 iflag=direct
	name=${digest#--}
	equals "$digest: the kernel uses it" "$(parameter "${name/-/_}")" 1
	equals "$digest: it read what was written" \
		"$(cmp -i 0:$((56 << 20)) "$work/data" "/dev/mapper/$map" 2>&1 | tee -a "$work/io.log")" ""
	check "$digest: log out" ctl logout "$iqn"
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
refused "CHAP: without a secret" "during login|authentication" 1 login --portal 10.0.1.2
fails_with "CHAP: with the wrong one" login-unauthenticated \
	login --portal 10.0.1.2 --user host-user --secret-file "$work/wrong"
equals "CHAP: no session is left of that" "$(kernel_sessions)" ""
check "CHAP: with the right one" \
	login --portal 10.0.1.2 --user host-user --secret-file "$work/secret"
check "mutual CHAP" login --portal 10.0.2.2 --user host-user --secret-file "$work/secret" \
	--target-user target-user --target-secret-file "$work/target-secret"
check "CHAP: two paths" wait_map 2 10
logins() { ctl session list --json | jq '.sessions[] | select(.portal == "10.0.2.2:3260") | .logins'; }
logged_in_again() { # issues a read, so that there is a segment to reset
	dd if="/dev/mapper/$map" of=/dev/null bs=4k count=100 iflag=direct
	[ "$(logins)" -gt "$before" ]
}
before=$(logins)
fault reset on 2
check "CHAP: a new login after a loss" wait_until 10 logged_in_again
check "CHAP: both paths recover after a loss" wait_until 10 eval \
	'has_active "$map" 2 && [ "$(session_states)" = "LOGGED_IN LOGGED_IN" ]'
equals "no secret in sysfs" "$(grep -rlsE 'initiator-secret|target-secret' \
	/sys/class/iscsi_session/*/* /sys/class/iscsi_connection/*/* 2>/dev/null)" ""
equals "no secret in the log" "$(grep -cE 'initiator-secret|target-secret' "$work/pathd.log")" 0
check "log out in the end" ctl logout "$iqn"
nothing_left "CHAP"
