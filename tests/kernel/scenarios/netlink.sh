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

ask "attach 1 1"
hears "a session is handed over" ' attached 1 nexus 1 host [0-9]+$' 5
sid=$(kernel_sessions 1)
equals "the kernel says it is logged in" "$(state_of "$sid")" LOGGED_IN
session=/sys/class/iscsi_session/session$sid
equals "its mark names ISID and slot" "$(sed 's/:[0-9a-f]*$//' "$session/ifacename")" pathd:801234560001:1
equals "no I/O is held when it is lost" "$(cat "$session/recovery_tmo")" 0
equals "no secret in sysfs" "$(cat "$session"/{username,password} 2>/dev/null | sort -u)" "(null)"
check "its disk is found" scan 1
check "reads" reads "$disk"
check "writes" writes "$disk"
check "large reads" dd "if=/dev/$disk" of=/dev/null bs=1M count=32 iflag=direct
check "large writes" dd if=/dev/zero "of=/dev/$disk" bs=1M count=32 oflag=direct
# ---- reset, login through the kernel ----

ask "keep 1 1"
fault reset on 1
reads "$disk" 1
hears "a reset is told" ' down 1 nexus 1 reset' 5
hears "a login through the kernel" ' login 1 ok' 5
hears "brings it back" ' attached 1 nexus 2' 5
equals "as the same session" "$(kernel_sessions 1)" "$sid"
check "with the same disk" reads "$disk"
fault refuse on 1
reads "$disk" 1
hears "refused: told" ' down 1 ' 5
nap 1
fault refuse off 1
hears "and back" ' attached 1' 5
check "disk reads" reads "$disk"
for i in 1 2 3 4 5 6 7 8; do
	fault reset on 1
	reads "$disk" 1
	hear ' attached 1' 5 || not_ok "reset $i" "$heard"
done
check "eight resets later" reads "$disk"

# ---- drop, and a logout that keeps the kernel session ----

ask "drop 1"
hears "dropped" ' down 1 nexus [0-9]+ dropped' 5
hears "and back" ' attached 1' 5
ask "logout 1 1000 keep"
hears "logged out" ' down 1 nexus [0-9]+ logout' 5
hears "and in again" ' attached 1' 5
equals "still the same session" "$(kernel_sessions 1)" "$sid"
check "disk reads" reads "$disk"

# ---- unresponsive target ----

start_reader
for i in 1 2 3; do
	black "black hole $i at 1000 ms" 1 1000
	hear ' attached 1' 10
done
ask "timers 250 5000"
ask "drop 1"
hear ' attached 1' 5
for i in 1 2 3; do
	black "black hole $i at 250 ms" 1 250
	hear ' attached 1' 10
done
end_reader
ask "timers 1000 2000"
ask "drop 1"
hear ' attached 1' 5
began=$(uptime_ms)
fault black on 1
hears "an idle black hole is found by a ping" ' down 1 nexus [0-9]+ timeout' 10
within "after 3 s, not after the 6 s of the default timers" "$(since)" 5000
fault black off 1
hear ' attached 1' 10
ask "stats 1"
hear ' stats 1' 5
before=${heard##* }
quiet "an idle session stays" 5
ask "stats 1"
hear ' stats 1' 5
at_most "and wakes us seldom in 5 s" $((${heard##* } - before)) 180

# ---- carrier ----

ask "keep 1 0"
fault carrier on 1
hears "loss of carrier is told" ' down 1 nexus [0-9]+ reset: interface i1 lost its carrier' 5
fault carrier off 1
nap 2
ask "login 1 1"
hears "and back" ' attached 1' 10
check "disk reads" reads "$disk"

# ---- the portal group is disabled ----

fault disabled on 1
hears "a disabled portal group is told" ' down 1 ' 5
fault disabled off 1
nap 0.5
ask "login 1 1"
hears "and back" ' attached 1' 10

# ---- the session can recover after a failed login ----

ask "drop 1"
hear ' down 1' 5
fault refuse on 1
ask "login 1 1"
nap 0.5
fault refuse off 1
ask "login 1 1"
hears "a login after one that failed" ' attached 1' 10
check "disk reads" reads "$disk"
ask "login 7 1"
hears "an unknown session" ' login 7 refused: the kernel has no session 7' 5

# ---- digests ----

ask "digests"
lio_set 2 param/HeaderDigest CRC32C
lio_set 2 param/DataDigest CRC32C
ask "attach 2 2"
hears "a session with digests" ' attached 2' 5
sid2=$(kernel_sessions 2)
equals "header digest on" "$(cat /sys/class/iscsi_connection/connection"$sid2":0/header_digest)" 1
first=$disk
scan 2
check "reads and writes with digests" eval 'writes $disk && reads $disk'
fault reset on 2
reads "$disk" 1
ask "login 2 2"
hears "back with digests" ' attached 2' 5
equals "which are on again" "$(cat /sys/class/iscsi_connection/connection"$sid2":0/data_digest)" 1
check "reads and writes" eval 'writes $disk && reads $disk'
second=$disk disk=$first

# ---- the process is killed ----

(while reads "$disk" 16; do :; done) &
reader=$!
nap 0.3
kill_drive
nap 0.3
check "I/O goes on with nobody there" kill -0 $reader
start_drive
ask "found"
hears "the next finds it" " found $sid ours running 10.0.1.2:3260 801234560001 slot 1 recv 262144 digests 00" 5
hears "and the other" " found $sid2 ours running 10.0.2.2:3260 801234560002 slot 2 .* digests 11" 5
ask "adopt 1 $sid"
hears "adopts it" ' adopt 1 ok host [0-9]+' 5
hears "without a login" ' attached 1 nexus 1 host' 5
ask "adopt 2 $sid2"
hear ' attached 2' 5
check "I/O went on" kill -0 $reader
kill $reader
wait $reader
equals "still the same session" "$(kernel_sessions 1)" "$sid"
ask "keep 1 1"
fault reset on 1
reads "$disk" 1
hears "a loss of an adopted one is told" ' down 1 nexus 1 reset' 5
hears "and it comes back" ' attached 1' 5
ask "keep 1 0"
fault carrier on 2
hears "an adopted one has an interface" ' down 2 nexus 2 reset: interface i2 lost its carrier' 5
fault carrier off 2

kill_drive
fault reset on 1
reads "$disk" 1
nap 0.5
start_drive
ask "found"
hears "lost while nobody was there" " found $sid ours waiting" 5
ask "adopt 1 $sid"
hears "adopted without a connection" ' adopt 1 ok host [0-9]+' 5
ask "login 1 1"
hears "logs in" ' attached 1' 5
check "disk reads" reads "$disk"
ask "adopt 2 $sid2"
hear ' adopt 2' 5

# ---- logout and removal ----

ask "logout 1 1000 end"
hears "logged out" ' down 1 nexus [0-9]+ logout' 5
hears "gone" ' gone 1' 10
equals "no session" "$(kernel_sessions 1)" ""
check "no disk" eval '[ ! -e /sys/block/$disk ]'
equals "none at the target" "$(cat "$(lio_tpg 1)"/dynamic_sessions 2>/dev/null | tr -d '\0')" ""
ask "destroy 2"
hears "one without a connection goes too" ' gone 2' 10
ask "attach 1 1"
hears "and may come again" ' attached 1' 5
ask "destroy 1"
hears "destroyed while up: down" ' down 1 nexus [0-9]+ logout' 5
hears "and gone" ' gone 1' 5
ask "attach 3 3"
hear ' attached 3' 5
fault black on 3
ask "destroy 3"
hears "into a black hole: down" ' down 3' 12
hears "and gone" ' gone 3' 12
fault black off 3
equals "nothing left" "$(kernel_sessions)" ""
end_drive
