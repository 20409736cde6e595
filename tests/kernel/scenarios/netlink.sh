#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests individual kernel sessions: handover to the kernel, failure and recovery, an unresponsive target,
# carrier loss, logout, and adoption by another process. The test scans for and uses the disks directly.
. "$(dirname "$0")/../lib.sh" "$@"

. "$kernel_lib/drive.sh"
state_of() { cat "/sys/class/iscsi_session/session$1/state" 2>/dev/null; } # SID

load_modules sd_mod scsi_mod
network 3
lio_disk one 64
lio_target "$iqn" 3 one
start_drive

# ---- handover ----

send_line "attach 1 1"
expect_line "a session is handed over to the kernel" ' attached 1 nexus 1 host [0-9]+$' 5
sid=$(kernel_sessions 1)
equals "the kernel reports LOGGED_IN" "$(state_of "$sid")" LOGGED_IN
session=/sys/class/iscsi_session/session$sid
equals "the mark contains the ISID and slot" "$(sed 's/:[0-9a-f]*$//' "$session"/device/../iscsi_host/*/initiatorname)" pathd:801234560001:1
equals "recovery_tmo is 0" "$(cat "$session/recovery_tmo")" 0
equals "no secret appears in sysfs" "$(cat "$session"/{username,password} 2>/dev/null | sort -u)" "(null)"
check "a scan finds the disk" scan 1
check "reads succeed" reads "$disk"
check "writes succeed" writes "$disk"
check "large reads succeed" dd "if=/dev/$disk" of=/dev/null bs=1M count=32 iflag=direct
check "large writes succeed" dd if=/dev/zero "of=/dev/$disk" bs=1M count=32 oflag=direct
# ---- reset, login through the kernel ----

send_line "keep 1 1"
fault reset on 1
reads "$disk" 1
expect_line "a connection reset is reported" ' down 1 nexus 1 reset' 5
expect_line "a login through the kernel succeeds" ' login 1 ok' 5
expect_line "the session recovers with a new nexus number" ' attached 1 nexus 2' 5
equals "recovery keeps the kernel session" "$(kernel_sessions 1)" "$sid"
check "the same disk is readable after recovery" reads "$disk"
fault refuse on 1
reads "$disk" 1
expect_line "portal refuses connections: the failure is reported" ' down 1 ' 5
nap 1
fault refuse off 1
expect_line "the session logs in again" ' attached 1' 5
check "the disk is readable after the new login" reads "$disk"
for i in 1 2 3 4 5 6 7 8; do
	fault reset on 1
	reads "$disk" 1
	await_line ' attached 1' 5 || not_ok "the session recovers from reset $i" "$last_line"
done
check "the disk is readable after eight resets" reads "$disk"

# ---- drop, and a logout that keeps the kernel session ----

send_line "drop 1"
expect_line "a requested connection drop is reported" ' down 1 nexus [0-9]+ dropped' 5
expect_line "the session logs in again" ' attached 1' 5
send_line "logout 1 1000 keep"
expect_line "a logout that keeps the kernel session is reported" ' down 1 nexus [0-9]+ logout' 5
expect_line "the session logs in after the logout" ' attached 1' 5
equals "the kernel session ID is unchanged" "$(kernel_sessions 1)" "$sid"
check "the disk is readable after the new login" reads "$disk"

# ---- unresponsive target ----

start_reader
for i in 1 2 3; do
	black "black hole $i at 1000 ms" 1 1000
	await_line ' attached 1' 10
done
send_line "timers 250 5000"
send_line "drop 1"
await_line ' attached 1' 5
for i in 1 2 3; do
	black "black hole $i at 250 ms" 1 250
	await_line ' attached 1' 10
done
end_reader
send_line "timers 1000 2000"
send_line "drop 1"
await_line ' attached 1' 5
began=$(uptime_ms)
fault black on 1
expect_line "a NOP-Out detects a black hole on an idle session" ' down 1 nexus [0-9]+ timeout' 10
within "detection uses the configured 3 s, not the default 6 s" "$(since)" 5000
fault black off 1
await_line ' attached 1' 10
send_line "stats 1"
await_line ' stats 1' 5
before=${last_line##* }
quiet "an idle session stays up" 5
send_line "stats 1"
await_line ' stats 1' 5
at_most "context switches in 5 idle seconds" $((${last_line##* } - before)) 180

# ---- carrier ----

send_line "keep 1 0"
fault carrier on 1
expect_line "carrier loss is reported" ' down 1 nexus [0-9]+ reset: interface i1 lost its carrier' 5
fault carrier off 1
nap 2
send_line "login 1 1"
expect_line "the session logs in again" ' attached 1' 10
check "the disk is readable after the new login" reads "$disk"

# ---- the portal group is disabled ----

fault disabled on 1
expect_line "disabling the portal group is reported as a connection failure" ' down 1 ' 5
fault disabled off 1
nap 0.5
send_line "login 1 1"
expect_line "the session logs in again" ' attached 1' 10

# ---- the session can recover after a failed login ----

send_line "drop 1"
await_line ' down 1' 5
fault refuse on 1
send_line "login 1 1"
nap 0.5
fault refuse off 1
send_line "login 1 1"
expect_line "a login succeeds after a failed login" ' attached 1' 10
check "the disk is readable after the new login" reads "$disk"
send_line "login 7 1"
expect_line "login on an unknown session is rejected" ' login 7 refused: cannot log in: session 7 does not exist in the kernel' 5

# ---- digests ----

send_line "digests"
lio_set 2 param/HeaderDigest CRC32C
lio_set 2 param/DataDigest CRC32C
send_line "attach 2 2"
expect_line "a session with digests is created" ' attached 2' 5
sid2=$(kernel_sessions 2)
equals "the header digest is enabled" "$(cat /sys/class/iscsi_connection/connection"$sid2":0/header_digest)" 1
first=$disk
scan 2
check "reads and writes succeed with digests" eval 'writes $disk && reads $disk'
fault reset on 2
reads "$disk" 1
send_line "login 2 2"
expect_line "the session with digests recovers" ' attached 2' 5
equals "the data digest is enabled after recovery" "$(cat /sys/class/iscsi_connection/connection"$sid2":0/data_digest)" 1
check "reads and writes succeed with digests after recovery" eval 'writes $disk && reads $disk'
second=$disk disk=$first

# ---- the process is killed ----

(while reads "$disk" 16; do :; done) &
reader=$!
nap 0.3
kill_drive
nap 0.3
check "I/O continues after the process is killed" kill -0 $reader
start_drive
send_line "found"
expect_line "the new process finds the first session" " found $sid owned running 10.0.1.2:3260 801234560001 slot 1 recv 262144 digests 00" 5
expect_line "the new process finds the second session" " found $sid2 owned running 10.0.2.2:3260 801234560002 slot 2 .* digests 11" 5
send_line "adopt 1 $sid"
expect_line "the new process adopts the session" ' adopt 1 ok host [0-9]+' 5
expect_line "adoption needs no new login" ' attached 1 nexus 1 host' 5
send_line "adopt 2 $sid2"
await_line ' attached 2' 5
check "I/O continues during adoption" kill -0 $reader
kill $reader
wait $reader
equals "the kernel session ID is unchanged" "$(kernel_sessions 1)" "$sid"
send_line "keep 1 1"
fault reset on 1
reads "$disk" 1
expect_line "a reset of an adopted session is reported" ' down 1 nexus 1 reset' 5
expect_line "the adopted session recovers" ' attached 1' 5
send_line "keep 1 0"
fault carrier on 2
expect_line "carrier loss is reported for an adopted session" ' down 2 nexus 2 reset: interface i2 lost its carrier' 5
fault carrier off 2

kill_drive
fault reset on 1
reads "$disk" 1
nap 0.5
start_drive
send_line "found"
expect_line "a session that failed while no process ran is found" " found $sid owned waiting" 5
send_line "adopt 1 $sid"
expect_line "a session without a connection is adopted" ' adopt 1 ok host [0-9]+' 5
send_line "login 1 1"
expect_line "the adopted session logs in" ' attached 1' 5
check "the disk is readable after the new login" reads "$disk"
send_line "adopt 2 $sid2"
await_line ' adopt 2' 5

# ---- logout and removal ----

send_line "logout 1 1000 end"
expect_line "a logout that keeps the kernel session is reported" ' down 1 nexus [0-9]+ logout' 5
expect_line "the session is removed after the logout" ' gone 1' 10
equals "logout removes the kernel session" "$(kernel_sessions 1)" ""
check "logout removes the disk" eval '[ ! -e /sys/block/$disk ]'
# shellcheck disable=SC2002 # the file may be missing
equals "the target has no session after the logout" "$(cat "$(lio_tpg 1)"/dynamic_sessions 2>/dev/null | tr -d '\0')" ""
send_line "destroy 2"
expect_line "a session without a connection can be destroyed" ' gone 2' 10
send_line "attach 1 1"
expect_line "a session ID can be reused after the session is destroyed" ' attached 1' 5
send_line "destroy 1"
expect_line "destroying a logged-in session logs it out" ' down 1 nexus [0-9]+ logout' 5
expect_line "the destroyed session is removed" ' gone 1' 5
send_line "attach 3 3"
await_line ' attached 3' 5
fault black on 3
send_line "destroy 3"
expect_line "destroying a session during a black hole reports it down" ' down 3' 12
expect_line "the destroyed session is removed" ' gone 3' 12
fault black off 3
equals "no kernel session is left" "$(kernel_sessions)" ""
end_drive
