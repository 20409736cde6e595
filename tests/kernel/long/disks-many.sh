#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Tests the kernel data plane's SCSI disk layer with hundreds of disks, without udevd: resource use, a host
# that goes offline, and an overflow of the uevent socket.
kernel_memory=768
. "$(dirname "$0")/../lib.sh" "$@"
. "$(dirname "$0")/../disks-lib.sh"
debug=/sys/bus/pseudo/drivers/scsi_debug

mkdir -p /run/pathd
# Load sg first, so that creating its device nodes is not part of the measured time.
load_modules sg
scsi_debug dev_size_mb=8 max_luns=128 add_host=4 vpd_use_hostno=0 per_host_store=0 delay=0
count() { set -- /sys/class/scsi_device/*; echo $#; }
check "512 SCSI devices appear" wait_until 60 eval '[ $(count) = 512 ]'
check "512 block devices appear" wait_until 60 eval '[ "$(echo /sys/class/block/sd* | wc -w)" = 512 ]'
# As a baseline that scales with the host's load, time a shell that reads three files of each disk.
begin=$(uptime_ms)
for path in /sys/class/scsi_device/*/device; do
	read -r _ <"$path/type"
	read -r _ <"$path/state"
	size=("$path"/block/*/size)
	read -r _ <"${size[0]}"
done
shell=$(($(uptime_ms) - begin))
begin=$(uptime_ms)
start_drive all
ms=$(($(uptime_ms) - begin))
echo "512 disks read in $ms ms, by a shell in $shell ms"
at_most "time to enumerate 512 disks (% of a shell's time)" $((ms * 100 / shell)) 100
send_line quiet
h=$(host 0) g=$(host 1)
for k in 0 1 2 3; do
	send_line "run $(host $k):0:0 128 512 128"
done
for k in 0 1 2 3; do
	expect_line "512 commands to 128 LUNs of SCSI host $k succeed" "^ran $(host $k):0:0 512 good 512 " 120
done
at_most "number of threads" "$(find "/proc/$drive_pid/task" -mindepth 1 -maxdepth 1 | wc -l)" 12
at_most "resident memory (KiB)" "$(awk '/^VmRSS/ { print $2 }' "/proc/$drive_pid/status")" 12000
equals "idle sg descriptors are closed" "$(find "/proc/$drive_pid/fd" -lname '/dev/sg*' | wc -l)" 0
ticks() { local f; read -r -a f <"/proc/$drive_pid/stat"; echo $((f[13] + f[14])); }
before=$(ticks)
nap 5
at_most "CPU time in 5 idle seconds (10 ms ticks)" $(($(ticks) - before)) 5
send_line counts
await_line '^changed' 5
before=${last_line#changed } before=${before%% *}
offline=$(uptime_ms)
for path in /sys/class/scsi_device/"$h":0:0:*/device/state; do
	echo offline >"$path"
done
echo "128 disks set offline in $(($(uptime_ms) - offline)) ms"
offline=$(uptime_ms)
all_seen() { send_line counts && await_line '^changed' 5 && set -- $last_line && [ "$2" -ge $((before + 128)) ]; }
check "SCSI host offline: a change is reported for all its disks" wait_until 10 all_seen
at_most "SCSI host offline: delay after its last disk went offline (ms)" $(($(uptime_ms) - offline)) 1000
send_line "revive $h:0:0"
before=$((before + 128))
check "SCSI host back online: a change is reported for all its disks" wait_until 20 all_seen
end_drive

# ---- overflow of the uevent socket ----

# Without CAP_NET_ADMIN the socket keeps the small default buffer.
start_drive all setpriv --bounding-set -net_admin --inh-caps -net_admin
send_line quiet
send_line counts
await_line cpu 20 # the reply confirms that "quiet" was processed
kill -STOP "$drive_pid"
for path in /sys/class/scsi_device/"$g":0:0:*/device/delete; do
	echo 1 >"$path"
done
echo 5 >$debug/max_luns
echo "0 0 0" >"/sys/class/scsi_host/host$g/scan"
echo "0 0 3" >"/sys/class/scsi_host/host$g/scan"
nap 1
kill -CONT "$drive_pid"
lun_count() { send_line "luns $1:0:0" && await_line '^has' 5 && [[ $last_line == "has $2 luns"* ]]; }
check "uevent overflow: deleted disks are removed from the table" wait_until 60 lun_count "$g" 2
check "uevent overflow: existing disks stay in the table" lun_count "$h" 128
send_line "execute $g:0:0 again 3 $inquiry 36 5000"
expect_line "uevent overflow: a rescanned disk accepts commands" '^done again completed 00 36' 30
end_drive
