#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The debug log shows every boundary of a login, a failover and a reservation. It contains no
# secret, no contents of the volume, and no line for an application's request.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
checks_timeout_factor=1

network 2
start_udev
echo -n private-block >/tmp/a1.img
lio_disk a1 16
lio_target "$iqn" 2 a1
umask 077
printf private-client >"$work/initiator.secret"
printf private-target >"$work/target.secret"
for k in 1 2; do lio_chap $k bob private-client array private-target; done
echo "1 a" >"$work/nodes"
start_pathd - <<TEXT
[daemon]
log-level = debug
[chap]
target-secret-file = $work/target.secret
[reservation]
cluster-id = 0a0b0c0d0e0f
node-id = 1
TEXT
check "a login with mutual CHAP succeeds" log_in 2 --user bob --secret-file "$work/initiator.secret" || exit
check "a map with two paths is created" wait_map 2 20 || exit
settle

logs() { check "the log shows $1" wait_until 40 grep -E "^pathd: \[[0-9.]+\] $2" "$work/pathd.log"; } # WHAT PATTERN
lines() { grep -ciE "${1:-.}" "$work/pathd.log"; } # [PATTERN]
logs "the offered keys" 'login 10.0.1.2:3260 .*: sent: .* MaxBurstLength=[0-9]'
logs "the target's keys" 'login 10.0.1.2:3260 .*: received: .* MaxBurstLength=[0-9]'
logs "the target's authentication" 'login .*: received: .*status=0x0000.* CHAP_R='
logs "a command with its data" 'scsi 1:0: probe: INQUIRY \[1200.*GOOD after [0-9.]+ ms.*4c494f2d4f5247'
logs "a netlink parameter" 'netlink: .*RECOVERY_TIMEOUT=30: ok'
logs "a sysfs write" 'sysfs: .*/scan: ok'
logs "the table" 'dm .*: table: .*queue-length'
ctl scsi "$map" cdb 28000000000000000100 >&2
ctl scsi "$map" cdb 2800ffff000000000100 >&2
logs "sense data" 'scsi .*\[2800ffff000000000100\]: status 0x02, sense 5/21/00'

before=$(lines)
dd if="/dev/mapper/$map" of=/dev/null bs=4k count=500 iflag=direct status=none
at_most "500 reads add only the lines of routine checks" $(($(lines) - before)) 100

fault black on 1
fault black on 2
dd if=/dev/zero of="/dev/mapper/$map" bs=4k seek=1 count=1 oflag=direct status=none &
logs "a message to device-mapper" "dm .*fail_path 8:[0-9]+': ok"
logs "the step of a path" 'path [12]:0: NEXUS_DOWN: usable -> down .*WITHDRAW'
logs "a failed login" 'login .*: failed: '
fault black off 1
fault black off 2
check "the write succeeds" wait $!
logs "the command of a write drain" 'scsi [12]:0: write drain: READ.*GOOD'
logs "the step of a write drain" 'drain [12]:0: BARRIER_DONE: BARRIER_SENT -> CONFIRMED .*RELEASE'
check "both paths recover" wait_until 20 has_active "$map" 2
check "a program reads the keys" "$scenario_build/tools/pathd-mpathpersist" --in --read-keys "/dev/mapper/$map"
logs "the step of a caller's key" "reservation $map: caller's key: RESPONSE: .*DONE"
check "the node registers its key" ctl pr join "$map"
logs "the registration" "reservation $map: caller's key: .* 0 -> 0xa0b0c0d0e0f0001"

equals "no secret and no block is logged, as text or in hexadecimal" "$(lines 'private|70726976617465')" 0
equals "no CHAP key has its value" "$(grep -oE 'CHAP_[A-Z]=[^ ]*' "$work/pathd.log" | cut -d= -f2 | sort -u)" "(hidden)"
