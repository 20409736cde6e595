#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# LIO accepts logins and path checks but completes no I/O, because its disk fails or the network drops large
# frames. The argument is the data plane: kernel or engine.
. "$(dirname "$0")/../lib.sh" "$@"
needs qemu-io
plane=${1:-kernel}

network 2
start_udev
load_modules loop dm-mod xt_length
truncate -s 64M /tmp/disk.img
linear="linear $(losetup --find --show /tmp/disk.img) 0"
check "the backing device is created" dmsetup create backing --table "0 131072 $linear"
lio_block_disk one /dev/mapper/backing
lio_target "$iqn" 2 one
pathd_options=(--plane "$plane")
start_pathd - <<CONF
[session]
command-timeout = 3s
[map]
no-path-timeout = 5s
recovery-interval = 1s
marginal-failures = 0
CONF
check "login succeeds" log_in 2
device=$(ctl lun attach "$iqn" 0) map=$(maps)
[ "$plane" = kernel ] || device="nbd+unix:///?socket=$device"
settle

io() { timeout -s KILL 60 qemu-io -t none -f raw -c "$1" "$device"; } # COMMAND
io_fails() { io "$1"; [ $? = 1 ]; } # COMMAND; one that hangs ends with 137
set_backing() { dmsetup load backing --table "0 131072 $1" && dmsetup resume backing; } # TARGET
drop_large() { # -A|-D INPUT|OUTPUT K
	local interface=-i
	[ "$2" = INPUT ] || interface=-o
	in_target iptables-legacy "$1" "$2" $interface "t$3" -m length --length 1401:65535 -j DROP
}
check "a write succeeds" io "write 0 64k"

# ---- the disk fails all I/O ----

before=$(ctl status --json | jq .last_event)
set_backing error
check "failed disk: a read fails" io_fails "read 1M 4k"
at_most "failed disk: the number of events is limited" $(($(ctl status --json | jq .last_event) - before)) 50
check_json "failed disk: the status is not ok" 0 '.state != "ok"' ctl status
set_backing "$linear"
check "failed disk: both paths recover" wait_until 20 has_usable "$map" 2

# ---- a write leaves a path that accepts logins but drops its data ----

# The login races with the kernel's release of the held write, so the fault is repeated.
count_drops() { ctl session list --json | jq '[.sessions[].drops] | add'; }
if [ "$plane" = kernel ]; then
	ctl policy set "$map" failover >&2
	before=$(count_drops)
	for round in 1 2 3 4; do
		settle
		k=$(ctl path list --json | jq -r '.paths[] | select(.in_use) | .portal | split(".")[2]')
		drop_large -A INPUT "$k"
		check "dropped data $round: the write succeeds" io "write 0 64k"
		drop_large -D INPUT "$k"
		check "dropped data $round: the path recovers" wait_until 20 has_active "$map" 2
	done
	at_most "dropped data: no write is resent on its session's next connection" $(($(count_drops) - before)) 4
	ctl policy set "$map" least-queue-depth >&2
fi

# ---- both paths drop large frames towards the target, and each returns before the other fails ----

for k in 1 2; do drop_large -A INPUT $k; done
check "both paths: a write fails at the no-path deadline" io_fails "write 0 64k"
for k in 1 2; do drop_large -D INPUT $k; done
check "both paths: they recover" wait_until 40 json_matches 0 '.state == "ok"' ctl status
check "both paths: a write succeeds afterwards" io "write 0 64k"

# ---- one path drops large frames: in the engine, even if only towards the target ----

direction=INPUT
[ "$plane" = engine ] || direction=OUTPUT
drop_large -A $direction 2
ctl session drop "$(ctl session list --json | jq '.sessions[] | select(.portal | startswith("10.0.2.")) | .id')" >&2
check "one path: the status names the cause" wait_until 30 has_problem large-transfers-fail 10.0.2.2
check "one path: the session logs in again" wait_until 30 json_matches 0 'any(.paths[]; .holds - ["unresponsive"] == ["untested"])' ctl path list
check "one path: a write succeeds" io "write 0 1M"
drop_large -D $direction 2
check "one path: it returns when large frames arrive" wait_until 40 has_usable "$map" 2
equals "one path: the problem is cleared" "$(problem_count large-transfers-fail)" 0

# ---- the last path drops large frames towards the target ----

check "the other session is logged out" ctl logout --session "$(ctl session list --json | jq '.sessions[] | select(.portal | startswith("10.0.2.")) | .id')"
check_json "ping finds no MTU mismatch" 0 '.lost_segment_bytes == null' ctl ping 10.0.1.2
drop_large -A INPUT 1
check_json "ping detects the MTU mismatch" 1 '.lost_segment_bytes > 1400' ctl ping 10.0.1.2
check_json "doctor detects the MTU mismatch" 1 'any(.findings[]; .level == "problem" and .what == "10.0.1.2:3260")' ctl doctor
check "last path: a write fails although logins succeed" io_fails "write 0 64k"
drop_large -D INPUT 1
check "last path: a write succeeds afterwards" wait_until 40 io "write 0 64k"
